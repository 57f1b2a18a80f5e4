package cli

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"volant/internal/testkit/testwait"
)

// onTerminal reads what the terminal shows until it ends with text.
func onTerminal(t *testing.T, near *os.File, text string) string {
	t.Helper()
	var all string
	b := make([]byte, 256)
	for !strings.HasSuffix(all, text) {
		n, err := near.Read(b)
		if err != nil {
			t.Fatalf("%v after %q", err, all)
		}
		all += string(b[:n])
	}
	return all
}

func TestPasswordsOnTheTerminal(t *testing.T) {
	near, far := pty(t)
	p := &Process{Stdin: nil, Stderr: &bytes.Buffer{}, TTY: func() (*os.File, error) { return os.OpenFile(far.Name(), os.O_RDWR|unix.O_NOCTTY, 0) }}
	type answer struct {
		text string
		err  error
	}
	got := make(chan answer, 1)
	ask := func(ctx context.Context) {
		go func() { // ends with the answer
			text, err := p.Passwords().Ask(ctx, "Word: ")
			got <- answer{text, err}
		}()
		onTerminal(t, near, "Word: ")
	}
	ask(t.Context())
	fmt.Fprint(near, "secret\n")
	if a := <-got; a.text != "secret" || a.err != nil {
		t.Errorf("%q, %v", a.text, a.err)
	}
	if s := onTerminal(t, near, "\n"); strings.Contains(s, "secret") {
		t.Errorf("the password was shown: %q", s)
	}

	ask(t.Context())
	fmt.Fprint(near, "\x04") // end of input
	if a := <-got; !errors.Is(a.err, io.EOF) {
		t.Errorf("%q, %v", a.text, a.err)
	}

	ctx, cancel := context.WithCancel(t.Context())
	ask(ctx)
	cancel()
	select {
	case a := <-got:
		if !errors.Is(a.err, context.Canceled) {
			t.Errorf("%q, %v", a.text, a.err)
		}
	case <-time.After(testwait.Timeout):
		t.Fatal("an interrupted question does not end")
	}
	state, err := unix.IoctlGetTermios(int(far.Fd()), unix.TCGETS)
	if err != nil || state.Lflag&unix.ECHO == 0 {
		t.Errorf("the terminal does not show what is typed any more: %v", err)
	}
}
