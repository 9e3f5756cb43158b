# For `promtool test rules`: the pods of docker/kubernetes/fila.yaml, as Prometheus's Helm chart labels them. All annotated pods
# share one job, each keeps its own labels, and pending ones are dropped.
rule_files: [../../docker/alerts.yml]
tests:
  - name: a pod that does not answer raises one alert, and other programs raise none
    interval: 1m
    input_series:
      - {series: 'up{job="kubernetes-pods", app="fila", namespace="jobs", instance="a1"}', values: 1x5}
      - {series: 'up{job="kubernetes-pods", app="fila", namespace="jobs", instance="a2"}', values: 0x5}
      - {series: 'up{job="kubernetes-pods", app="shop", namespace="jobs", instance="b1"}', values: 0x5}
      - {series: 'fila_peer_reachable{job="kubernetes-pods", app="fila", namespace="jobs", instance="a1", peer="2"}', values: 0x5}
    alert_rule_test:
      - alertname: FilaNodeDown
        eval_time: 3m
        exp_alerts:
          - exp_labels: {severity: warning, job: kubernetes-pods, app: fila, namespace: jobs, instance: a2}
            exp_annotations:
              summary: "a2 does not answer; one more, and a cluster of three stops. Start it, or read its log"
              runbook: "docs/operate/troubleshooting.md#a-node-is-down-or-cut-off"
  - name: a pending pod is missed by all others, unlike one with a cut link
    interval: 1m
    input_series:
      - {series: 'fila_peer_reachable{job="kubernetes-pods", namespace="jobs", instance="a1", peer="2"}', values: 0x5}
      - {series: 'fila_peer_reachable{job="kubernetes-pods", namespace="jobs", instance="a3", peer="2"}', values: 0x5}
      - {series: 'fila_peer_reachable{job="kubernetes-pods", namespace="cut", instance="b1", peer="2"}', values: 0x5}
      - {series: 'fila_peer_reachable{job="kubernetes-pods", namespace="cut", instance="b3", peer="2"}', values: 1x5}
    alert_rule_test:
      - alertname: FilaNodeDown
        eval_time: 3m
        exp_alerts:
          - exp_labels: {severity: warning, job: kubernetes-pods, namespace: jobs, peer: "2"}
            exp_annotations:
              summary: "node 2 does not answer; one more, and a cluster of three stops. Start it, or read its log"
              runbook: "docs/operate/troubleshooting.md#a-node-is-down-or-cut-off"
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="FilaPeerUnreachable", alertstate="firing"})
        eval_time: 3m
        exp_samples: [{labels: '{instance="b1"}', value: 1}]
  - name: a cluster whose pods are all down has no leader, even beside one that has
    interval: 1m
    input_series:
      - {series: 'fila_has_leader{job="kubernetes-pods", app="fila", namespace="good", instance="a1"}', values: 1x5}
      - {series: 'up{job="kubernetes-pods", app="fila", namespace="down", instance="b1"}', values: 0x5}
    promql_expr_test:
      - expr: count by (namespace) (ALERTS{alertname="FilaNoLeader"})
        eval_time: 3m
        exp_samples: [{labels: '{namespace="down"}', value: 1}]
