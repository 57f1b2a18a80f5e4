// Package trial finds out what an agent could do on this host, for `volant agent doctor`. It uses
// the code that installs and runs an agent, and writes no file.
package trial

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"errors"

	"golang.org/x/sys/unix"

	"volant/hostagent/daemon"
	"volant/hostagent/home"
	"volant/hostagent/undo/space"
	"volant/hostagent/unitfile"
	"volant/internal/inotify"
	"volant/wire/hosttrial"
	"volant/wire/session"
)

// Run tries the home h. exe is this program. It accepts handshakes at the address in the result
// until the caller calls stop.
func Run(ctx context.Context, h home.Home, exe string, r hosttrial.Request) (t hosttrial.Result, stop func()) {
	stop = func() {}
	if err := h.Open(); err != nil { // the directory exists, so this only checks it
		t.HomeError = err.Error()
	}
	f := h.Forecast(ctx, r.Listen)
	t.Systemd, t.Unit, t.Session = unitfile.Booted("/"), f.Unit, f.EndsWithSession
	t.NoUnit, t.UnitDisabled = whyNoUnit(f, t.Systemd), f.UnitDisabled
	t.VolatileHome, t.DiskFull, t.Inotify = inMemory(string(h)), space.Full(h.Undo()), canWatch(string(h))
	tryRoot(ctx, exe, r.Become, &t)

	s := f.Serving
	if s != nil {
		t.Running, t.OtherUser = s.Version, s.CheckUser() != nil
		t.OtherLimits = f.OtherLimits
	}
	err := f.Refusal
	switch keepsPort := s != nil && s.Port != 0 && (r.Port == 0 || r.Port == s.Port); {
	case err != nil || r.Listen == "none":
	case keepsPort:
		t.Key, t.Address, t.Port = s.Agent, s.Listen, s.Port
	case f.Listen != "none":
		stop, err = listen(h, daemon.ServeOptions{Port: r.Port, Listen: f.Listen}, &t)
	}
	if err != nil {
		t.StartError = err.Error()
	}
	return t, stop
}

func whyNoUnit(f home.Forecast, systemd bool) string {
	switch {
	case f.Unit != "":
		return ""
	case !systemd:
		return hosttrial.NoUnitSystemd
	case f.UnitPending:
		return hosttrial.NoUnitPending
	case f.NoLingering:
		return hosttrial.NoUnitLinger
	case f.OldGroups:
		return hosttrial.NoUnitGroups
	case f.Serving != nil:
		return hosttrial.NoUnitRunning
	}
	return hosttrial.NoUnitHome
}

// listen opens the socket that an agent would open. It shows its key to peers, and refuses all.
func listen(h home.Home, opt daemon.ServeOptions, t *hosttrial.Result) (stop func(), err error) {
	stop = func() {}
	public, key, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		return stop, err
	}
	id, err := session.NewIdentity(key)
	if err != nil {
		return stop, err
	}
	udp, err := daemon.Bind(h, opt)
	if err != nil {
		return stop, err
	}
	endpoint := session.NewEndpoint(udp, id)
	stop = func() { _ = endpoint.Close() }
	if _, err := endpoint.Listen(func(ed25519.PublicKey) error { return errors.New("a trial serves no controller") }); err != nil {
		return stop, err
	}
	t.Key, t.Address, t.Port = public, opt.Listen, endpoint.Addr().Port
	return stop, nil
}

func inMemory(dir string) bool {
	var fs unix.Statfs_t
	return unix.Statfs(dir, &fs) == nil && fs.Type == unix.TMPFS_MAGIC
}

func canWatch(dir string) bool {
	events, err := inotify.OpenFile(dir, unix.IN_DELETE)
	if err != nil {
		return false
	}
	return events.Close() == nil
}
