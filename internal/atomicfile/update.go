package atomicfile

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"volant/internal/filelock"
)

// updateWait bounds the wait for another update of a file in the same directory. After that the
// file is written anyway, so that no process hangs.
const updateWait = 5 * time.Second

// Update replaces the content of a file with the result of change. Updates by several processes are
// serialized, unless the lock cannot be taken within updateWait. change gets no content if the file is
// missing, special, unreadable or larger than limit bytes.
func Update(path string, limit int64, opt Options, change func(old []byte) ([]byte, error)) error {
	t, err := find(path)
	if err != nil {
		return named(path, err)
	}
	var old []byte
	if !t.special() {
		defer lock(filepath.Dir(t.path))()
		old = content(t.path, limit)
	}
	data, err := change(old)
	if err != nil {
		return err
	}
	return Write(path, data, opt)
}

// lock keeps other updates out of a directory until the function it returns is
// called. Where directories cannot be locked it does nothing.
func lock(dir string) (unlock func()) {
	f, err := os.Open(dir)
	if err != nil {
		return func() {}
	}
	for end := time.Now().Add(updateWait); ; time.Sleep(5 * time.Millisecond) {
		err := filelock.TryLock(f)
		if !errors.Is(err, syscall.EWOULDBLOCK) || time.Now().After(end) {
			return func() { _ = f.Close() } // which unlocks it
		}
	}
}

func content(path string, limit int64) []byte {
	f, err := os.Open(path)
	if err != nil {
		return nil
	}
	defer func() { _ = f.Close() }()
	b, err := io.ReadAll(io.LimitReader(f, limit+1))
	if err != nil || int64(len(b)) > limit {
		return nil
	}
	return b
}
