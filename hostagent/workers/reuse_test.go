package workers

import (
	"context"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"volant/hostagent/become"
	"volant/hostagent/home"
	"volant/hostagent/subtask"
	"volant/wire"
	"volant/wire/frame"
)

func execute(ctx context.Context, p *Pool, session string, task wire.Task) *wire.Outcome {
	out, _ := p.Execute(ctx, Client{Session: session}, subtask.NewConversation(nil, frame.NewWriter(io.Discard)), &task, subtask.Hooks{Started: func() error { return nil }})
	return out
}

func writeFiles(t *testing.T, dir string, files map[string]string) {
	t.Helper()
	for name, text := range files {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o700); err != nil {
			t.Fatal(err)
		}
	}
}

func TestUnknownInputsGetNewWorkers(t *testing.T) {
	dir := t.TempDir()
	writeFiles(t, dir, map[string]string{"sudo": "#!/bin/sh\n", "doas": "@include more\n", "more": "session optional pam_exec.so /opt/hook\n"})
	flags := func(method, f string) wire.Task { return wire.Task{Become: &wire.Become{Method: method, Flags: &f}} }
	for name, c := range map[string]struct {
		task   wire.Task
		reused bool
	}{
		"default flags":   {flags("sudo", "-H -S -n"), true},
		"plain flags":     {flags("sudo", "-HE -g adm --preserve-env=A,B"), true},
		"su with sh":      {flags("su", "-s /bin/sh"), true},
		"login":           {flags("sudo", "-i"), false},
		"combined":        {flags("sudo", "-HiS"), false},
		"abbreviated":     {flags("sudo", "--logi"), false},
		"shell":           {flags("sudo", "-H -s"), false},
		"substitution":    {flags("sudo", "A=$(date)"), false},
		"su login":        {flags("su", "-"), false},
		"su with bash":    {flags("su", "-s /bin/bash"), false},
		"machinectl":      {flags("machinectl", ""), false},
		"pam_exec":        {flags("doas", ""), false},
		"flag in user":    {wire.Task{Become: &wire.Become{User: "app -i"}}, false},
		"flag in program": {wire.Task{Become: &wire.Become{Exe: "sudo su -"}}, false},
		"wrapper":         {wire.Task{Become: &wire.Become{Exe: dir + "/sudo"}}, false},
		"plugin":          {wire.Task{Become: &wire.Become{Plugin: &wire.BecomePlugin{}}}, false},
		"no fast paths":   {wire.Task{Become: &wire.Become{}, NoFastPaths: true}, false},
	} {
		started := 0
		p := countingPool(&started)
		p.rules.pam, p.rules.sudoers = []string{dir}, dir+"/sudo"
		p.cfg.Login = func() home.Login { return home.Login{Environ: []string{"PATH=/nonexistent"}} }
		execute(t.Context(), p, "run", c.task)
		out := execute(t.Context(), p, "run", c.task)
		if reused := started == 1; reused != c.reused || !reused && p.count != 0 {
			t.Errorf("%s: %d workers started and %d kept, want reuse: %v", name, started, p.count, c.reused)
		}
		if want := !c.reused && !c.task.NoFastPaths; strings.Contains(out.Path, "new worker: ") != want {
			t.Errorf("%s: path %q, want a reason: %v", name, out.Path, want)
		}
		c.task.Mode = wire.ModeRead
		if refused := execute(t.Context(), p, "run", c.task).Fault != nil; refused == c.reused {
			t.Errorf("%s: read-ahead refused: %v, want the opposite", name, refused)
		}
		p.CloseAll()
	}
}

func TestChangedInputsReplaceWorker(t *testing.T) {
	dir := t.TempDir()
	writeFiles(t, dir, map[string]string{
		"sudoers": "Defaults env_file=" + dir + "/a, restricted_env_file = \"" + dir + "/b c\"\n",
		"sudo":    "session include common\n", "common": "session required pam_env.so envfile=" + dir + "/d\n",
	})
	started, login := 0, home.Login{Environ: []string{"PATH=/nonexistent"}}
	p := countingPool(&started)
	defer p.CloseAll()
	p.rules = newRules(nil)
	p.rules.pam, p.rules.sudoers, p.cfg.Login = []string{dir}, dir+"/sudoers", func() home.Login { return login }
	write := func(name string) func() { return func() { writeFiles(t, dir, map[string]string{name: "A=1"}) } }
	for i, change := range []func(){
		func() {}, write("a"), write("b c"), write("d"),
		func() { login.Umask = 0o27 }, func() { login.Environ = append(login.Environ, "LANG=C") },
	} {
		change()
		for range 2 {
			execute(t.Context(), p, "run", wire.Task{Become: &wire.Become{}})
		}
		if started != i+1 {
			t.Fatalf("%d workers started after change %d, want %d", started, i, i+1)
		}
	}
}

// numberedPool has workers that report the current digest, and note their number when they serve.
func numberedPool(uid int64, started, serving *int, digest *string) *Pool {
	return NewPool(Config{
		Login: func() home.Login { return home.Login{Environ: []string{"PATH=/nonexistent"}} },
		Start: func(context.Context, become.Config, become.Params) (become.Worker, error) {
			*started++
			h, n, hello := newHostile(), *started, &wire.Worker{Version: wire.Version, UID: uid, Session: []byte(*digest)}
			go func() { // ends with Close
				in, out := frame.NewReader(h.hears), frame.NewWriter(h.says)
				_ = out.Send(hello)
				for _, err := in.Read(); err == nil; _, err = in.Read() {
					*serving = n
					body, _ := frame.Marshal(&wire.Outcome{})
					_ = out.Send(&wire.Result{Data: body})
				}
			}()
			return h, nil
		},
	})
}

func TestWorkerOutlastsAccountChangeWithSameSession(t *testing.T) {
	dir := t.TempDir()
	started, serving, digest := 0, 0, ""
	p := numberedPool(0, &started, &serving, &digest)
	defer p.CloseAll()
	p.rules = newRules([]string{dir + "/pam"})
	p.rules.accounts, p.rules.pam, p.rules.sudoers = []string{dir + "/passwd"}, nil, "/nonexistent"
	for _, step := range []struct {
		file, digest     string
		started, serving int
	}{{"other", "a", 1, 1}, {"passwd", "a", 2, 1}, {"other", "a", 2, 1}, {"passwd", "b", 3, 3}, {"pam", "b", 4, 4}} {
		digest = step.digest
		writeFiles(t, dir, map[string]string{step.file: strings.Repeat("x", started)})
		execute(t.Context(), p, "run", wire.Task{Become: &wire.Become{}})
		if started != step.started || serving != step.serving || p.count != 1 {
			t.Errorf("%s, session %s: worker %d of %d served and %d are kept, want %d of %d and 1", step.file, digest, serving, started, p.count, step.serving, step.started)
		}
	}
}

// TestHiddenRulesAreRechecked covers a login user and a become user who cannot read sudoers.
func TestHiddenRulesAreRechecked(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		started, serving, digest := 0, 0, "a"
		p := numberedPool(1, &started, &serving, &digest)
		defer p.CloseAll()
		p.rules = newRules(nil)
		p.rules.pam, p.rules.sudoers = nil, "/nonexistent"
		for _, step := range []struct {
			name, session    string
			do               func()
			started, serving int
		}{
			{"first", "1", func() {}, 1, 1},
			{"own change", "1", func() {}, 1, 1},
			{"a read", "1", func() { p.Ran(&wire.Outcome{ReadOnly: true}) }, 1, 1},
			{"unrelated change", "1", func() { p.Ran(&wire.Outcome{}) }, 2, 1},
			{"later", "1", func() { time.Sleep(recheckAfter) }, 3, 1}, // the check expires
			{"next run with other rules", "2", func() { digest = "b" }, 4, 4},
		} {
			step.do()
			execute(t.Context(), p, step.session, wire.Task{Become: &wire.Become{User: "app"}})
			if started != step.started || serving != step.serving || p.count != 1 {
				t.Errorf("%s: worker %d of %d served and %d are kept, want %d of %d and 1", step.name, serving, started, p.count, step.serving, step.started)
			}
		}
	})
}
