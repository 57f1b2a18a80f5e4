package native

import (
	"crypto/rand"
	"errors"
	"os"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"

	"volant/hostagent/undo/resource"
	"volant/internal/py"
)

// tempLetters are the characters of a random name.
const tempLetters = "abcdefghijklmnopqrstuvwxyz0123456789_"

// RandomName returns eight random characters, as Python's tempfile does.
func RandomName() string {
	var b [8]byte
	_, _ = rand.Read(b[:]) // never fails
	for i := range b {
		b[i] = tempLetters[int(b[i])%len(tempLetters)]
	}
	return string(b[:])
}

// TempDir is tempfile.gettempdir().
func (e *Env) TempDir() string {
	for _, d := range []string{e.Getenv("TMPDIR"), e.Getenv("TEMP"), e.Getenv("TMP"), "/tmp", "/var/tmp", "/usr/tmp"} {
		if strings.HasPrefix(d, "/") && IsDir(d) && unix.Access(d, unix.W_OK|unix.X_OK) == nil {
			return d
		}
	}
	return "/"
}

// TempFile makes a file as tempfile.mkstemp does.
func (e *Env) TempFile(prefix string) (*os.File, error) {
	if err := e.Act(resource.Scratch()); err != nil {
		return nil, err
	}
	return TempFileIn(e.TempDir(), prefix, "")
}

// TempBeside is TempFileIn for a directory that nobody cleans up. It describes the file, which
// stays if the agent is killed.
func (e *Env) TempBeside(dir, prefix, suffix string) (*os.File, error) {
	for range 100 {
		name := py.Join(dir, prefix+RandomName()+suffix)
		if err := e.Act(resource.File(name)); err != nil {
			return nil, err
		}
		f, err := os.OpenFile(name, os.O_RDWR|os.O_CREATE|os.O_EXCL|syscall.O_NOFOLLOW, 0o600)
		if !errors.Is(err, os.ErrExist) {
			return f, err
		}
	}
	return nil, syscall.EEXIST
}

// TempFileIn creates a file with a random name in dir. The caller must call Env.Act first.
func TempFileIn(dir, prefix, suffix string) (*os.File, error) {
	for range 100 {
		f, err := os.OpenFile(py.Join(dir, prefix+RandomName()+suffix), os.O_RDWR|os.O_CREATE|os.O_EXCL|syscall.O_NOFOLLOW, 0o600)
		if !errors.Is(err, os.ErrExist) {
			return f, err
		}
	}
	return nil, syscall.EEXIST
}
