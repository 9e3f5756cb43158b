// Checks docker/kubernetes/fila.yaml without a Kubernetes cluster: against the types of Kubernetes' own API, and by giving
// each pod's settings to filad. Prints results as GoogleTest does.
//
// usage: go run . TOP      TOP is the top of the tree, with a build in build/release
package main

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	apps "k8s.io/api/apps/v1"
	core "k8s.io/api/core/v1"
	network "k8s.io/api/networking/v1"
	policy "k8s.io/api/policy/v1"
	meta "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"sigs.k8s.io/yaml"
)

var top = os.Args[1]

// What the file declares.
type manifest struct {
	set      apps.StatefulSet
	services map[string]core.Service
	policy   network.NetworkPolicy
	budget   policy.PodDisruptionBudget
}

// main runs each test on the file as it is, and after without-tls.sed.
var withTLS bool

func source(name string) ([]byte, error) {
	folder := filepath.Join(top, "docker/kubernetes")
	if withTLS {
		return os.ReadFile(filepath.Join(folder, name))
	}
	return exec.Command("sed", "-f", filepath.Join(folder, "without-tls.sed"), filepath.Join(folder, name)).Output()
}

// read decodes the file as the API server does with strict validation: unknown and repeated fields are errors.
func read() (manifest, error) {
	found := manifest{services: map[string]core.Service{}}
	text, err := source("fila.yaml")
	if err != nil {
		return found, err
	}
	for _, document := range bytes.Split(text, []byte("\n---\n")) {
		var kind meta.TypeMeta
		if err := yaml.Unmarshal(document, &kind); err != nil {
			return found, err
		}
		var service core.Service
		object, known := map[string]any{
			"v1/Service":                         &service,
			"apps/v1/StatefulSet":                &found.set,
			"networking.k8s.io/v1/NetworkPolicy": &found.policy,
			"policy/v1/PodDisruptionBudget":      &found.budget,
		}[kind.APIVersion+"/"+kind.Kind]
		if !known {
			return found, fmt.Errorf("there is no %s in %s", kind.Kind, kind.APIVersion)
		}
		if err := yaml.UnmarshalStrict(document, object); err != nil {
			return found, fmt.Errorf("%s: %w", kind.Kind, err)
		}
		if service.Name != "" {
			found.services[service.Name] = service
		}
	}
	return found, nil
}

func theFileDecodesStrictly() error {
	_, err := read()
	return err
}

// KEDA's own kinds are left to keda_test.py.
func theWorkersDecodeStrictly() error {
	text, err := source("keda.yaml")
	if err != nil {
		return err
	}
	missing := map[string]any{"apps/v1/Deployment": &apps.Deployment{}, "networking.k8s.io/v1/NetworkPolicy": &network.NetworkPolicy{}}
	for _, document := range bytes.Split(text, []byte("\n---\n")) {
		var kind meta.TypeMeta
		err = errors.Join(err, yaml.Unmarshal(document, &kind))
		if name := kind.APIVersion + "/" + kind.Kind; missing[name] != nil {
			err = errors.Join(err, yaml.UnmarshalStrict(document, missing[name]))
			delete(missing, name)
		}
	}
	for name := range missing {
		err = errors.Join(err, fmt.Errorf("there is no %s", name))
	}
	return err
}

func selectorsFindThePods() error {
	found, err := read()
	if err != nil {
		return err
	}
	pod := labels.Set(found.set.Spec.Template.Labels)
	selectors := map[string]labels.Selector{}
	for name, service := range found.services {
		selectors["service "+name] = labels.SelectorFromSet(service.Spec.Selector)
	}
	for name, selector := range map[string]*meta.LabelSelector{
		"StatefulSet": found.set.Spec.Selector, "PodDisruptionBudget": found.budget.Spec.Selector, "NetworkPolicy": &found.policy.Spec.PodSelector,
		"affinity": found.set.Spec.Template.Spec.Affinity.PodAntiAffinity.RequiredDuringSchedulingIgnoredDuringExecution[0].LabelSelector,
	} {
		if selectors[name], err = meta.LabelSelectorAsSelector(selector); err != nil {
			return err
		}
	}
	for name, selector := range selectors {
		if selector.Empty() || !selector.Matches(pod) {
			err = errors.Join(err, fmt.Errorf("%s does not select the pods", name))
		}
	}
	return err
}

func referencesLeadSomewhere() error {
	found, err := read()
	if err != nil {
		return err
	}
	if headless := found.services[found.set.Spec.ServiceName]; headless.Spec.ClusterIP != core.ClusterIPNone {
		err = errors.Join(err, fmt.Errorf("%q is no headless service", found.set.Spec.ServiceName))
	} else if !headless.Spec.PublishNotReadyAddresses {
		err = errors.Join(err, errors.New("a joining pod is not ready, so it would have no name"))
	}
	node := found.set.Spec.Template.Spec.Containers[0]
	ports := map[string]int32{}
	for _, port := range node.Ports {
		ports[port.Name] = port.ContainerPort
	}
	for _, probe := range []*core.Probe{node.StartupProbe, node.LivenessProbe, node.ReadinessProbe} {
		if ports[probe.HTTPGet.Port.StrVal] == 0 {
			err = errors.Join(err, fmt.Errorf("there is no port %q for a probe", probe.HTTPGet.Port.StrVal))
		}
		if (probe.HTTPGet.Scheme == core.URISchemeHTTPS) != withTLS {
			err = errors.Join(err, fmt.Errorf("the probe of %s has the scheme %q", probe.HTTPGet.Path, probe.HTTPGet.Scheme))
		}
	}
	for name, service := range found.services {
		for _, port := range service.Spec.Ports {
			if ports[port.Name] != port.Port {
				err = errors.Join(err, fmt.Errorf("service %s: the pods have no port %s %d", name, port.Name, port.Port))
			}
		}
	}
	if claim := found.set.Spec.VolumeClaimTemplates[0].Name; node.VolumeMounts[0].Name != claim {
		err = errors.Join(err, fmt.Errorf("volume %q is not mounted", claim))
	}
	return err
}

// environment returns what the container of the pod with this ordinal gets: the image's variables, then the manifest's.
func environment(set apps.StatefulSet, ordinal int32) ([]string, error) {
	file, err := os.ReadFile(filepath.Join(top, "docker/Dockerfile"))
	if err != nil {
		return nil, err
	}
	variables := strings.Fields(string(regexp.MustCompile(`(?m)^ENV (.*)$`).FindSubmatch(file)[1]))
	fields := map[string]string{"metadata.namespace": "jobs", "metadata.labels['apps.kubernetes.io/pod-index']": fmt.Sprint(ordinal)}
	var expand []string
	for _, variable := range set.Spec.Template.Spec.Containers[0].Env {
		value := variable.Value
		if variable.ValueFrom != nil {
			value = fields[variable.ValueFrom.FieldRef.FieldPath]
		}
		value = strings.NewReplacer(expand...).Replace(value)
		expand = append(expand, "$("+variable.Name+")", value)
		variables = append(variables, variable.Name+"="+value)
	}
	return variables, nil
}

func filadTakesTheSettingsOfEachPod() error {
	found, err := read()
	if err != nil {
		return err
	}
	first, replicas := found.set.Spec.Ordinals.Start, *found.set.Spec.Replicas
	for id := first; id < first+replicas; id++ {
		filad := exec.Command(filepath.Join(top, "build/release/bin/filad"), "--print-config")
		if filad.Env, err = environment(found.set, id); err != nil {
			return err
		}
		said, err := filad.CombinedOutput()
		if err != nil {
			return fmt.Errorf("pod %d: %w: %s", id, err, said)
		}
		settings := map[string]string{}
		for _, line := range strings.Split(string(said), "\n") {
			if name, value, ok := strings.Cut(line, " = "); ok {
				settings[name] = strings.TrimSpace(strings.Split(value, "#")[0])
			}
		}
		address := fmt.Sprintf("fila-%d.%s.jobs.svc:50051", id, found.set.Spec.ServiceName)
		wanted := map[string]string{"id": fmt.Sprint(id), "port": "50051", "http_port": "8080", "advertise": `"` + address + `"`}
		wanted["allow_insecure_bind"] = fmt.Sprint(!withTLS)
		own := fmt.Sprintf("node-%d.pem", id)
		for name, file := range map[string]string{"tls_cert": own, "peer_tls_cert": own, "auth_file": "auth.toml"} {
			wanted[name] = `""`
			if withTLS {
				wanted[name] = `"/etc/fila/` + file + `"`
			}
		}
		for name, value := range wanted {
			if settings[name] != value {
				return fmt.Errorf("pod %d: %s is %s, not %s", id, name, settings[name], value)
			}
		}
		delay, err := time.ParseDuration(strings.Trim(settings["stop_delay"], `"`))
		grace := time.Duration(*found.set.Spec.Template.Spec.TerminationGracePeriodSeconds) * time.Second
		if err != nil || delay == 0 || delay+10*time.Second > grace {
			return fmt.Errorf("pod %d: stop_delay %q does not suit a grace period of %v", id, settings["stop_delay"], grace)
		}
		if peers := strings.Count(settings["peers"], ".svc:50051:"); peers != int(replicas)-1 {
			return fmt.Errorf("pod %d: %d other nodes in peers, not %d", id, peers, replicas-1)
		}
	}
	return nil
}

func main() {
	failed := false
	for _, test := range []struct {
		name string
		run  func() error
	}{
		{"TheFileDecodesStrictly", theFileDecodesStrictly},
		{"TheWorkersDecodeStrictly", theWorkersDecodeStrictly},
		{"SelectorsFindThePods", selectorsFindThePods},
		{"ReferencesLeadSomewhere", referencesLeadSomewhere},
		{"FiladTakesTheSettingsOfEachPod", filadTakesTheSettingsOfEachPod},
	} {
		start := time.Now()
		fmt.Printf("[ RUN      ] Kubernetes.%s\n", test.name)
		result := "      OK"
		for _, withTLS = range []bool{true, false} {
			if err := test.run(); err != nil {
				fmt.Printf("with TLS %v: %v\n", withTLS, err)
				result, failed = " FAILED ", true
			}
		}
		fmt.Printf("[ %s ] Kubernetes.%s (%d ms)\n", result, test.name, time.Since(start).Milliseconds())
	}
	if failed {
		os.Exit(1)
	}
}
