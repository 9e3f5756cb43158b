// An endpoint that checks signatures with the Standard Webhooks library, and answers with the request's body.
// It takes the secret from FILA_WEBHOOK_SECRET, and prints its URL. The path /unsigned checks nothing.
package main

import (
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"os"

	webhooks "github.com/standard-webhooks/standard-webhooks/libraries/go"
)

func main() {
	verifier, err := webhooks.NewWebhook(os.Getenv("FILA_WEBHOOK_SECRET"))
	if err != nil {
		log.Fatal(err)
	}
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		log.Fatal(err)
	}
	fmt.Printf("http://%s/\n", listener.Addr())
	log.Fatal(http.Serve(listener, http.HandlerFunc(func(answer http.ResponseWriter, request *http.Request) {
		body, err := io.ReadAll(request.Body)
		if err == nil && request.URL.Path != "/unsigned" {
			err = verifier.Verify(body, request.Header)
		}
		if err != nil {
			http.Error(answer, err.Error(), http.StatusUnauthorized)
			return
		}
		answer.Write(body)
	})))
}
