package daemon

import (
	"fmt"
	"os"
	"sync"

	"volant/internal/filelock"
)

// busyFile is locked while sub-tasks run. A process that wants to stop an idle agent tries to lock it first.
// Without a file it does nothing.
type busyFile struct {
	mu      sync.Mutex // guards what follows
	file    *os.File
	running int
}

func (b *busyFile) open(path string) error {
	f, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return fmt.Errorf("opening the agent's home: %w", err)
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.file = f
	return nil
}

// add counts a sub-task that begins (1) or ends (-1).
func (b *busyFile) add(n int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	was := b.running
	b.running += n
	switch {
	case b.file == nil:
	case was == 0: // an agent that was replaced may still run sub-tasks: both have a shared lock
		_ = filelock.TryLockShared(b.file)
	case b.running == 0:
		_ = filelock.Unlock(b.file)
	}
}

func (b *busyFile) close() {
	b.mu.Lock()
	defer b.mu.Unlock()
	_ = b.file.Close()
	b.file = nil
}
