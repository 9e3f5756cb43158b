package fila

import "github.com/google/uuid"

// newID returns a UUID of version 7. Each sorts after the one before, also within a millisecond. Nodes store such ids
// faster than random ones.
func newID() string { return uuid.Must(uuid.NewV7()).String() }
