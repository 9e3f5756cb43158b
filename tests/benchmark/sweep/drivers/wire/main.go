// The sweep's driver for callers without a library: generated stubs, HTTP and legacy JSON. Each caller has a connection
// of its own to the leader.
package main

import (
	"crypto/tls"
	"crypto/x509"
	"io"
	"net"
	"net/http"
	"os"
	"time"

	"fila.example/benchmark/sweep/drivers/job"
)

// overloadPause is how long a caller waits after a node has refused it for its load.
const overloadPause = 5 * time.Millisecond

// tlsOf returns nil for nodes without TLS.
func tlsOf(j *job.Job) *tls.Config {
	if j.CA == "" {
		return nil
	}
	config := &tls.Config{RootCAs: x509.NewCertPool()}
	config.RootCAs.AppendCertsFromPEM(job.Must(os.ReadFile(j.CA)))
	return config
}

// serve starts an endpoint that accepts every request.
func serve(j *job.Job) func() {
	listener := job.Must(net.Listen("tcp", j.Address))
	go http.Serve(listener, http.HandlerFunc(func(_ http.ResponseWriter, request *http.Request) {
		io.Copy(io.Discard, request.Body)
	}))
	return func() {}
}

func main() {
	job.Main(func(j *job.Job) func() {
		if j.Op == "serve" {
			return serve(j)
		}
		return map[string]func(*job.Job) func(){"grpc": onStubs, "http": overHTTP, "legacy": overLegacyJSON}[j.Via](j)
	})
}
