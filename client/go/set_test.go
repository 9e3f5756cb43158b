package fila_test

import (
	"testing"

	"fila.example/fila"
)

func TestAHandlerCanReportWithoutAWorker(t *testing.T) {
	task := fila.Delivery{}
	task.Progress(1, 2, "half")
	if set, ok := task.FinishedSet(); ok {
		t.Errorf("a plain task follows %v", set)
	}
}
