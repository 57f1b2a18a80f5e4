package python

import (
	"crypto/rand"
	_ "embed"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"

	"volant/internal/py/value"
)

//go:embed replay.py
var replaySource string

// Replay is the responses to HTTP requests that a native module sent before it fell back. The Python
// module gets them on its first connections, so that no request is sent twice.
type Replay struct {
	// Responses are the bytes of each connection. The text of a read error is that of Python's exception.
	Responses []io.Reader
	// Conn is the last connection, which may still be open. Closing it ends a read. It may be closed twice.
	Conn io.Closer
	// Elapsed is the seconds that the requests took.
	Elapsed int64
}

// AddElapsed counts the time of the requests in the Python module's result.
func (r *Replay) AddElapsed(res *value.Dict) {
	if n, ok := res.Lookup("elapsed").(int64); ok {
		res.Set("elapsed", n+r.Elapsed)
	}
}

// replayRequest is replay.py and its arguments.
type replayRequest struct {
	Source string `json:"source"`
	Path   rawStr `json:"path"`
	Count  int    `json:"count"`
}

// serve writes the responses to a named pipe in dir, until stop is called. They never reach the disk.
func (r *Replay) serve(dir string) (req *replayRequest, stop func(), err error) {
	path := filepath.Join(dir, "replay-"+rand.Text())
	var pipe *os.File
	if err = syscall.Mkfifo(path, 0o600); err == nil {
		pipe, err = os.OpenFile(path, os.O_RDWR, 0) // does not wait for the reader
	}
	if err != nil {
		return nil, nil, fmt.Errorf("passing the response of a sent request to Python: %w", err)
	}
	var writer sync.WaitGroup
	writer.Go(func() { // ends with the responses, or when stop closes their connection and the pipe
		for _, response := range r.Responses {
			text := ""
			if _, err := io.Copy(frames{pipe}, response); errors.Is(err, os.ErrClosed) {
				return
			} else if err != nil {
				text = strings.ReplaceAll(err.Error(), "\n", " ")
			}
			_, _ = fmt.Fprintf(pipe, "0 %s\n", text) // fails only after stop
		}
	})
	return &replayRequest{replaySource, rawStr(path), len(r.Responses)}, func() {
		_ = errors.Join(pipe.Close(), r.Conn.Close(), os.Remove(path))
		writer.Wait()
	}, nil
}

// frames puts its length before each write.
type frames struct{ w io.Writer }

func (f frames) Write(b []byte) (int, error) {
	if len(b) == 0 {
		return 0, nil
	}
	if _, err := fmt.Fprintf(f.w, "%d\n", len(b)); err != nil {
		return 0, err
	}
	return f.w.Write(b)
}
