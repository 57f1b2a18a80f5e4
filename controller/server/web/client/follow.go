package client

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"net/url"
	"os"
	"time"

	"volant/controller/report/record"
	"volant/internal/wait"
)

const (
	// ReconnectTimeout is how long a command that follows a request waits for a server to restart.
	ReconnectTimeout  = 2 * time.Minute
	reconnectInterval = 500 * time.Millisecond
)

// unavailableError is a failure of the connection, the server or a proxy, which may be temporary.
type unavailableError struct{ error }

func (e unavailableError) Unwrap() error { return e.error }

// retryUnavailable repeats a call while the server is unavailable, for up to ReconnectTimeout.
func retryUnavailable[T any](ctx context.Context, call func() (T, error)) (T, error) {
	deadline := time.Now().Add(ReconnectTimeout)
	for {
		result, err := call()
		if !errors.As(err, new(unavailableError)) || time.Now().After(deadline) {
			return result, err
		}
		if !wait.Sleep(ctx, reconnectInterval) {
			return result, ctx.Err()
		}
	}
}

// Follow copies the record of a run to a file as it grows, until the run ends. It reconnects if the
// stream breaks, because a run continues while its server restarts.
func (c *Client) Follow(ctx context.Context, run string, file *os.File) error {
	return c.copyRecord(ctx, run, file, func() bool {
		s, err := record.Summarize(file.Name())
		return err == nil && s.End != nil
	})
}

// copyRecord implements Follow. hasEnd reports whether the copy has the record's last line.
func (c *Client) copyRecord(ctx context.Context, run string, file io.Writer, hasEnd func() bool) error {
	open := func() (io.ReadCloser, error) {
		resp, err := c.send(ctx, http.MethodGet, v2+"runs/"+url.PathEscape(run)+"/record?follow=true", nil, 0)
		if err != nil {
			return nil, err
		}
		return resp.Body, nil
	}
	stream, err := open()
	if err != nil {
		return err
	}

	var copied int64
	for repeated := false; ; repeated = true {
		n, err := copyAfter(file, stream, copied)
		_ = stream.Close() // only read

		// A proxy that speaks HTTP/1.0 to the server cannot tell a broken stream from a complete
		// one. A record without an end is therefore complete only if another request adds nothing.
		addedNothing := repeated && n == 0
		if err == nil && (addedNothing || hasEnd()) {
			return nil
		}
		copied += n

		writeFailed, recordShrank := errors.As(err, new(*fs.PathError)), errors.Is(err, io.EOF)
		if !writeFailed && !recordShrank && wait.Sleep(ctx, reconnectInterval) {
			stream, err = retryUnavailable(ctx, open)
		}
		if err != nil {
			return fmt.Errorf("run %s may continue on the server, but cannot be followed: %w", run, err)
		}
	}
}

// copyAfter copies what follows the first offset bytes of r. It returns io.EOF if r has fewer.
func copyAfter(w io.Writer, r io.Reader, offset int64) (int64, error) {
	if _, err := io.CopyN(io.Discard, r, offset); err != nil {
		return 0, err
	}
	return io.Copy(w, r)
}
