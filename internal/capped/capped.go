// Package capped provides buffers of limited size for the output of programs.
package capped

import (
	"bytes"
	"sync"
)

// Head keeps the first Max bytes that are written to it.
type Head struct {
	Max  int
	Err  error  // returned by a write that exceeds Max; if nil, the excess is discarded
	Full func() // called when Max is first exceeded; may be nil

	Buf  bytes.Buffer // not embedded: its ReadFrom would bypass Write
	Over bool         // Max was exceeded
}

// Write implements io.Writer.
func (h *Head) Write(p []byte) (int, error) {
	room := h.Max - h.Buf.Len()
	if len(p) <= room {
		return h.Buf.Write(p)
	}
	h.Buf.Write(p[:room])
	if !h.Over && h.Full != nil {
		h.Full()
	}
	h.Over = true
	if h.Err != nil {
		return room, h.Err
	}
	return len(p), nil
}

// Tail keeps the last Max bytes that are written to it. It is safe for concurrent use.
type Tail struct {
	Max int

	mu  sync.Mutex
	buf []byte
}

// Write implements io.Writer.
func (t *Tail) Write(p []byte) (int, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.buf = append(t.buf, p...)
	if n := len(t.buf) - t.Max; n > 0 {
		t.buf = append(t.buf[:0], t.buf[n:]...)
	}
	return len(p), nil
}

// String returns the bytes that are kept.
func (t *Tail) String() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return string(t.buf)
}
