//go:build unix

package filatest

import "syscall"

func init() { ownSession = &syscall.SysProcAttr{Setsid: true} }
