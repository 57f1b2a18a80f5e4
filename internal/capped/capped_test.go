package capped

import (
	"errors"
	"io"
	"strings"
	"testing"
)

func TestHeadKeepsTheBeginning(t *testing.T) {
	calls := 0
	h := &Head{Max: 4, Full: func() { calls++ }}
	for i, text := range []string{"ab", "cd", "e", "fg"} {
		n, err := h.Write([]byte(text))
		if over := i > 1; n != len(text) || err != nil || h.Over != over {
			t.Errorf("writing %q: got %d, %v and Over %t, want %d, no error and %t", text, n, err, h.Over, len(text), over)
		}
	}
	if got := h.Buf.String(); got != "abcd" || calls != 1 {
		t.Errorf("got %q and %d calls of Full, want abcd and 1", got, calls)
	}
}

func TestHeadWithErrEndsACopy(t *testing.T) {
	h := &Head{Max: 4, Err: io.ErrShortBuffer}
	n, err := io.Copy(h, io.LimitReader(strings.NewReader("abcdef"), 6))
	if got := h.Buf.String(); n != 4 || !errors.Is(err, h.Err) || got != "abcd" {
		t.Errorf("got %d, %v and %q, want 4, %v and abcd", n, err, got, h.Err)
	}
}

func TestTailKeepsTheEnd(t *testing.T) {
	tail := &Tail{Max: 4}
	for _, c := range []struct{ text, want string }{{"ab", "ab"}, {"cde", "bcde"}, {"123456", "3456"}} {
		n, err := tail.Write([]byte(c.text))
		if got := tail.String(); n != len(c.text) || err != nil || got != c.want {
			t.Errorf("writing %q: got %d, %v and %q, want %d, no error and %q", c.text, n, err, got, len(c.text), c.want)
		}
	}
}
