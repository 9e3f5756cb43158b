package fila

import (
	"runtime"
	"time"
)

// In a program whose processors are all busy, each yield can take a whole time slice.
const yieldMax = time.Millisecond

// yieldWhileChanging lets other goroutines run for as long as they change the count. Those that are ready can then join
// the next request, and nobody waits for those that are not.
func yieldWhileChanging(count func() int) {
	for began, before := time.Now(), count(); ; {
		runtime.Gosched()
		now := count()
		if now == before || time.Since(began) > yieldMax {
			return
		}
		before = now
	}
}
