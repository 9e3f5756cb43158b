package fila

import (
	"os"
	"strings"

	"fila.example/fila/filapb"
)

// libraryVersion is that of this package. A program's build information lacks it if the module is replaced by a folder.
const libraryVersion = "0.7.0"

// newWorkerInfo returns what a worker says about itself.
func newWorkerInfo() *filapb.WorkerInfo {
	host, _ := os.Hostname()
	return &filapb.WorkerInfo{Host: strings.ToValidUTF8(host, "?"), Library: "fila-go/" + libraryVersion}
}
