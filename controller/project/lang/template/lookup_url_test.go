package template

import (
	"errors"
	"fmt"
	"io"
	"net"
	"syscall"
	"testing"

	"volant/controller/project/usererr"
)

// TestURLErrors: the errors of Go's HTTP client are worded like those of Python's urllib.
func TestURLErrors(t *testing.T) {
	refused := &net.OpError{Op: "dial", Err: fmt.Errorf("connect: %w", syscall.ECONNREFUSED)}
	reset := &net.OpError{Op: "read", Err: fmt.Errorf("read: %w", syscall.ECONNRESET)}
	for _, c := range []struct {
		err  error
		want string
	}{
		{refused, "Failed lookup url for u: <urlopen error [Errno 111] Connection refused>"},
		{&net.DNSError{IsNotFound: true}, "Failed lookup url for u: <urlopen error [Errno -2] Name or service not known>"},
		{&net.DNSError{IsTemporary: true}, "Failed lookup url for u: <urlopen error [Errno -3] Temporary failure in name resolution>"},
		{reset, "[Errno 104] Connection reset by peer"},
		{fmt.Errorf("Get: %w", io.EOF), "Remote end closed connection without response"},
		{errors.New("what"), "Failed lookup url for u: <urlopen error what>"},
	} {
		err := urlError("u", c.err)
		if usererr.Brief(err) != c.want {
			t.Errorf("%v: %s", c.err, usererr.Brief(err))
		}
	}
}

func TestMaskURLHidesCredentials(t *testing.T) {
	for in, want := range map[string]string{
		"https://me:p@ss@h/a@b": "https://****:****@h/a@b", "https://token@h": "https://****@h", "https://me:@h": "https://****@h",
		"https://h/a@b": "https://h/a@b", "me@h": "me@h",
	} {
		if got := maskURL(in); got != want {
			t.Errorf("maskURL(%q) = %q, want %q", in, got, want)
		}
	}
}
