package system

import "golang.org/x/sys/unix"

func setHostname(name []byte) error { return unix.Sethostname(name) }
