//go:build !release

package main

import (
	"os"
	"path/filepath"
	"sync"

	"volant/bootstrap"
	"volant/internal/platform"
	"volant/wire"
)

// agents are the agents that a build without the tag release installs: those that
// lie beside the volant executable, as `go build -o bin/ ./cmd/...` leaves them, else
// the executable itself.
var agents = sync.OnceValue(func() bootstrap.Binaries {
	dir, self := ".", ""
	if exe, err := os.Executable(); err == nil {
		if real, err := filepath.EvalSymlinks(exe); err == nil { // it may be run under another name
			exe = real
		}
		dir, self = filepath.Dir(exe), exe
	}
	if platform.Portable { // it contains no agent
		self = ""
	}
	return bootstrap.FromDir(dir, self, wire.Release())
})
