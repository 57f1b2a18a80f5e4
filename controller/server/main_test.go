package server_test

import (
	"runtime/debug"
	"testing"
)

func TestMain(m *testing.M) {
	// The heap is small and each password hash allocates 19 MB, so collections would be frequent.
	debug.SetGCPercent(400)
	debug.SetMemoryLimit(768 << 20)
	m.Run()
}
