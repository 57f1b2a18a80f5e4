package workers

import (
	"context"
	"io"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"volant/hostagent/become"
	"volant/hostagent/home"
	"volant/hostagent/subtask"
	"volant/wire"
	"volant/wire/frame"
)

// countingPool has workers that answer every sub-task, and counts their starts.
func countingPool(started *int) *Pool {
	return NewPool(Config{
		Runner: finding{}, Login: func() home.Login { return home.Login{} },
		Start: func(context.Context, become.Config, become.Params) (become.Worker, error) {
			*started++
			h := newHostile()
			go func() { // ends with Close
				in, out := frame.NewReader(h.hears), frame.NewWriter(h.says)
				_ = out.Send(&wire.Worker{Version: wire.Version})
				for {
					if _, err := in.Read(); err != nil {
						return
					}
					body, _ := frame.Marshal(&wire.Outcome{})
					_ = out.Send(&wire.Result{Data: body})
				}
			}()
			return h, nil
		},
	})
}

// TestWorkersOfOldRules: a worker is a session of its user, and has what one is
// made from as it was when it started. A sub-task runs in a session that is made
// from what there is now, as with sudo for each task.
func TestWorkersOfOldRules(t *testing.T) {
	dir := t.TempDir()
	defs, rules := filepath.Join(dir, "login.defs"), filepath.Join(dir, "sudoers.d")
	write := func(name, text string) {
		t.Helper()
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write(defs, "UMASK 022\n")
	if err := os.Mkdir(rules, 0o700); err != nil {
		t.Fatal(err)
	}
	started := 0
	p := countingPool(&started)
	defer p.CloseAll()
	p.rules = newRules([]string{defs, filepath.Join(dir, "environment"), rules + "/"})
	for _, step := range []struct {
		what   string
		do     func()
		starts bool
	}{
		{"the first", func() {}, true},
		{"the same rules", func() {}, false},
		{"another umask", func() { write(defs, "UMASK 027\n") }, true},
		{"the same umask written again", func() { write(defs, "UMASK 027\n") }, false},
		{"the same rules again", func() {}, false},
		{"an environment there was not", func() { write(filepath.Join(dir, "environment"), "A=b\n") }, true},
		{"a rule of sudo's", func() { write(filepath.Join(rules, "site"), "Defaults umask=0077\n") }, true},
		{"that rule changed in place", func() { write(filepath.Join(rules, "site"), "Defaults umask=0007\n") }, true},
		{"that rule replaced", func() {
			write(filepath.Join(dir, "new"), "Defaults umask=0022\n")
			if err := os.Rename(filepath.Join(dir, "new"), filepath.Join(rules, "site")); err != nil {
				t.Fatal(err)
			}
		}, true},
		{"an old file in the place of another", func() {
			write(filepath.Join(dir, "old"), "UMASK 077\n")
			st, err := os.Stat(defs)
			if err != nil {
				t.Fatal(err)
			}
			if err := os.Chtimes(filepath.Join(dir, "old"), st.ModTime(), st.ModTime()); err != nil {
				t.Fatal(err)
			}
			if err := os.Rename(filepath.Join(dir, "old"), defs); err != nil {
				t.Fatal(err)
			}
		}, true},
		{"nothing more", func() {}, false},
	} {
		step.do()
		before := started
		for _, b := range []*wire.Become{{User: "other"}, {User: "other"}} {
			out, _ := p.Execute(t.Context(), Client{}, subtask.NewConversation(nil, frame.NewWriter(io.Discard)),
				&wire.Task{Module: "ping", Become: b}, subtask.Hooks{Started: func() error { return nil }})
			if out.Fault != nil {
				t.Fatal(out.Fault)
			}
		}
		if got := started - before; got != map[bool]int{true: 1}[step.starts] {
			t.Errorf("%s: %d workers started", step.what, got)
		}
	}
	if n := p.count; n != 1 {
		t.Errorf("%d workers are counted", n)
	}
}

// TestDirectoryServices: where others than the host's files know users or sudo's
// rules, sessions are made anew after a while.
func TestDirectoryServices(t *testing.T) {
	for text, want := range map[string]bool{
		"": false,
		"passwd: files systemd\ngroup:\tfiles [SUCCESS=merge] systemd\nhosts: files dns\n": false,
		"passwd: files # sss\n": false,
		"passwd: files sss\n":   true,
		"group: compat ldap\n":  true,
		"sudoers: files sss\n":  true,
	} {
		if got := asksDirectory(text); got != want {
			t.Errorf("%q: %v", text, got)
		}
	}
	synctest.Test(t, func(t *testing.T) {
		r := newRules(nil)
		local, remote := r.stamp(become.Params{}, nil), r.stamp(become.Params{}, nil)
		local.expires, remote.expires = time.Time{}, time.Now().Add(directoryAge)
		if !remote.current() {
			t.Error("a new session is out of date")
		}
		time.Sleep(directoryAge) // the session expires
		if remote.current() || !local.current() {
			t.Error("a session of a directory's user is kept, or a local one is not")
		}
	})
}
