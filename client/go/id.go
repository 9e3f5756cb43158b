package fila

import (
	"crypto/rand"
	"encoding/binary"
	"encoding/hex"
	"sync"
	"time"
)

// The time of the last id, in 1/4096 ms.
var lastID struct {
	sync.Mutex
	time uint64
}

// newID returns a UUID of version 7 (RFC 9562). Each sorts after the one before, because the 12 bits after the
// milliseconds count up (section 6.2). Nodes store such ids faster than random ones.
func newID() string {
	lastID.Lock()
	lastID.time = max(lastID.time+1, uint64(time.Now().UnixMilli())<<12)
	now := lastID.time
	lastID.Unlock()
	var id [16]byte
	binary.BigEndian.PutUint64(id[:], now>>12<<16|0x7000|now&0xfff)
	rand.Read(id[8:])
	id[8] = id[8]&0x3f | 0x80
	text := hex.EncodeToString(id[:])
	return text[:8] + "-" + text[8:12] + "-" + text[12:16] + "-" + text[16:20] + "-" + text[20:]
}
