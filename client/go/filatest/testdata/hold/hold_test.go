// A test that tests/features/testing ends in every way. It never closes its node.
package hold

import (
	"context"
	"fmt"
	"testing"
	"time"

	"fila.example/fila"
	"fila.example/fila/filatest"
)

func TestHold(t *testing.T) {
	node, err := filatest.Start(filatest.Config{})
	if err != nil {
		t.Fatal(err)
	}
	fmt.Println(node.URL)
	var order string
	fmt.Scanln(&order)
	switch order {
	case "fail":
		panic("as ordered")
	case "clear":
		node.Clear(t)
	case "enqueue":
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
		defer cancel()
		if _, err := node.Client.Enqueue(ctx, "mail", fila.Task{}); err != nil {
			t.Fatal(err)
		}
	}
}
