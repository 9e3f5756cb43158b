// Package bridge gives package filatest what package fila does not export. Package fila sets the functions, so this
// one can't name its types.
package bridge

import "context"

var (
	// Dial takes a fila.Config, and returns a *fila.Client that reads nothing from the environment. With a cluster's
	// id, other clusters refuse its calls.
	Dial func(config any, clusterID string) (any, error)
	// RunNext runs one ready task with a fila.Worker, through a *fila.Client other than its own.
	RunNext func(ctx context.Context, client, worker any) (ran bool, err error)
)
