// Package source reads files that the operator names. They may also be pipes or
// devices, so size is limited, and reading ends when the run is interrupted.
package source

import (
	"bytes"
	"context"
	"io"
	"os"
)

// Read reads at most limit+1 bytes of path, so that the caller sees whether the file is
// longer than limit. A device or a pipe may never end. It is read only until done is
// closed, and the error then wraps context.Canceled. Its goroutine ends with the
// process. A nil done waits for ever.
func Read(done <-chan struct{}, path string, limit int64) ([]byte, error) {
	read := func() ([]byte, error) {
		f, err := os.Open(path)
		if err != nil {
			return nil, err
		}
		defer f.Close()
		var b bytes.Buffer
		if st, err := f.Stat(); err == nil && st.Mode().IsRegular() && st.Size() < limit {
			b.Grow(int(st.Size()) + bytes.MinRead) // only a hint: files of /proc say 0
		}
		_, err = b.ReadFrom(io.LimitReader(f, limit+1))
		return b.Bytes(), err
	}
	if st, err := os.Stat(path); err != nil || st.Mode().IsRegular() || st.IsDir() {
		return read()
	}
	type got struct {
		data []byte
		err  error
	}
	c := make(chan got, 1)
	go func() {
		data, err := read()
		c <- got{data, err}
	}()
	select {
	case g := <-c:
		return g.data, g.err
	case <-done:
		return nil, &os.PathError{Op: "read", Path: path, Err: context.Canceled}
	}
}
