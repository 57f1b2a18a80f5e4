package trial

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io"
	"os"
	"strings"

	"golang.org/x/sys/unix"

	"volant/hostagent/become"
	"volant/hostagent/undo/observe"
	"volant/internal/shorten"
	"volant/wire"
	"volant/wire/becomecmd"
	"volant/wire/hosttrial"
)

// serviceDirs hold the program of a lockout guard, in order of preference.
var serviceDirs = []string{"/usr/local/sbin", "/var/lib"}

// AsRoot is the part of a trial that needs root.
func AsRoot() (*hosttrial.Root, error) {
	if os.Geteuid() != 0 {
		return nil, errors.New("become did not make this process root")
	}
	r := &hosttrial.Root{Fanotify: observe.IdentifiesWriters("/etc")}
	if tty, err := os.Open("/dev/tty"); err == nil {
		r.Terminal = tty.Close() == nil
	}
	for _, dir := range serviceDirs {
		if holdsPrograms(dir) {
			r.ServiceDir = dir
			break
		}
	}
	return r, nil
}

// holdsPrograms reports whether a copy of this program could be written to dir and run there.
func holdsPrograms(dir string) bool {
	var fs unix.Statfs_t
	self, err := os.Stat("/proc/self/exe")
	if err != nil || unix.Statfs(dir, &fs) != nil || unix.Access(dir, unix.W_OK) != nil {
		return false
	}
	var st unix.Stat_t
	if unix.Stat(dir, &st) != nil || st.Uid != 0 || st.Mode&0o022 != 0 { // as in rootcopy.Place
		return false
	}
	free := int64(fs.Bfree) * int64(fs.Bsize) //nolint:unconvert // the type depends on the system
	return fs.Flags&unix.ST_NOEXEC == 0 && free > self.Size()
}

// tryRoot runs AsRoot, through b unless this process is root's. b may be nil.
func tryRoot(ctx context.Context, exe string, b *wire.Become, t *hosttrial.Result) {
	var err error
	if os.Getuid() == 0 {
		t.Root, err = AsRoot()
	} else if b != nil {
		t.Root, err = becomeRoot(ctx, exe, b)
	}
	if err == nil {
		return
	}

	t.BecomeError = err.Error()
	if e, ok := errors.AsType[*become.Error](err); ok {
		t.BecomeWaited = e.Timeout || e.MissingPassword
		if e.Exited {
			t.BecomeError = cmp.Or(strings.TrimSpace(e.Stderr), strings.TrimSpace(e.Stdout), e.Msg)
		}
	}
	t.BecomeError = shorten.Text(t.BecomeError, 2000, "")
}

func becomeRoot(ctx context.Context, exe string, b *wire.Become) (*hosttrial.Root, error) {
	params := becomecmd.ParamsOf(b)
	if b.Plugin == nil && cmp.Or(b.Method, "sudo") == "sudo" { // neither use nor cache credentials
		params.Flags = new("-k " + *cmp.Or(b.Flags, new(becomecmd.DefaultFlags("sudo"))))
	}
	w, err := become.Start(ctx, become.Config{Binary: exe, Args: []string{"trial", "--root"}}, params)
	if err != nil {
		return nil, err
	}
	defer w.Close() //nolint:errcheck // the reply tells the result
	defer context.AfterFunc(ctx, func() { _ = w.Close() })()

	r := new(hosttrial.Root)
	if err := json.NewDecoder(io.LimitReader(w, hosttrial.MaxLine)).Decode(r); err != nil {
		_ = w.Close() // its standard error is then complete
		return nil, errors.New(cmp.Or(strings.TrimSpace(w.Stderr()), err.Error()))
	}
	return r, nil
}
