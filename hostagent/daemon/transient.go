package daemon

import (
	"context"
	"crypto/ed25519"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"volant/hostagent/become"
	"volant/hostagent/home"
	"volant/hostagent/proc"
	"volant/stage"
	"volant/wire"
	"volant/wire/session"
)

// ServeTransient is an agent for one run. It serves one controller over rw, the channel of
// an SSH session, and ends after it and its sub-tasks. Its key is new and its journal in
// memory. A transient home is removed; in another, the content cache stays. ready is called
// before the first datagram.
func ServeTransient(ctx context.Context, h home.Home, cfg Config, controller ed25519.PublicKey, rw io.ReadWriteCloser, ready func(home.Serving) error) error {
	if err := h.Open(); err != nil {
		return err
	}
	release, err := h.Hold()
	if err != nil {
		return err
	}
	defer release()
	_, key, err := ed25519.GenerateKey(nil)
	if err != nil {
		return fmt.Errorf("making the agent's key: %w", err)
	}
	id, err := session.NewIdentity(key)
	if err != nil {
		return err
	}
	login := home.SSHLogin()
	login.RecordStartup(ctx)
	cfg.CacheDir, cfg.StagingDir, cfg.JournalDir = h.Path("cache"), h.Path("staging"), ""
	cfg.Login, cfg.Transient = func() home.Login { return login }, true
	cfg.SharedDir = string(h)
	if h.Transient() { // the next run has another directory beside it
		cfg.SharedDir = filepath.Dir(string(h))
	}
	a, err := New(cfg)
	if err != nil {
		return err
	}
	s := home.Serving{
		PID: os.Getpid(), Start: stage.ProcessStart(os.Getpid()), Version: cfg.Version, Protocol: wire.Version,
		Listen: "none", Agent: id.Public(), Since: time.Now().UTC().Truncate(time.Second),
	}
	s.Exe, _ = proc.Executable()
	err = ready(s)
	if err == nil {
		a.serveTunnel(ctx, rw, id, func(k ed25519.PublicKey) error {
			if !k.Equal(controller) {
				return home.ErrNotServed
			}
			return nil
		})
	}
	err = errors.Join(err, a.Close())
	if _, serr := os.Stat(h.Path("agent.json")); errors.Is(serr, fs.ErrNotExist) { // there is no resident agent that needs the copy
		err = errors.Join(err, become.RemoveCopy(become.Config{Dir: string(h)}))
	}
	_ = os.Remove(h.Path("staging")) // when it is empty
	return err
}
