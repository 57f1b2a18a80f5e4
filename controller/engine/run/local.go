//go:build linux && !portable

package run

import (
	"context"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"golang.org/x/sys/unix"

	"volant/hostagent/become"
	"volant/hostagent/daemon"
	"volant/hostagent/home"
	"volant/hostagent/modules"
	"volant/hostagent/modules/runner"
	"volant/hostagent/proc"
	"volant/internal/pyshim"
	"volant/wire/session"
)

func nativeModules() []string { return slices.Sorted(maps.Keys(modules.Table)) }

func becomeMethods() []string { return become.Methods() }

// session starts the agent of this machine in this process.
func (t *links) session(p *Project, dir string) (session.Conn, error) {
	cache, release, err := t.localDir(p)
	if err != nil {
		return nil, err
	}
	worker := []string{"worker"}
	if home.Home(cache).Transient() {
		worker = append(worker, "--agent-home", cache)
	}
	login := home.CurrentLogin()
	login.Cwd = dir
	if core := currentCore(p); core != nil {
		login.Environ = (&proc.Launch{Login: login.Environ, Vars: core.Environ}).Environ()
	}
	login.Environ = (&proc.Launch{Login: login.Environ, Vars: []string{"PWD=" + dir}}).Environ() // as the shell that starts a module sets it
	shared := cache
	if t.tmp != "" { // the next run has another directory beside it
		shared = filepath.Dir(t.tmp)
	}
	a, err := daemon.New(daemon.Config{
		Runner: runner.New(runner.Options{Shims: pyshim.NewCache()}), Version: p.Release, CacheDir: cache, StagingDir: filepath.Join(cache, "staging"),
		SharedDir: shared, Login: func() home.Login { return login },
		Start: become.Start, Become: become.Config{Binary: p.Program, Args: worker, Cwd: dir, Local: true}, Log: p.debugLog(),
	})
	if err != nil {
		release()
		return nil, err
	}
	mine, theirs := session.Pipe()
	t.local.Go(func() { // ends with the fleet's Goodbye
		_ = a.ServeConn(context.Background(), theirs)
		_ = a.Close()
		release()
	})
	return mine, nil
}

// localDir is where the local session keeps its files: below the user's cache, or, where that cannot
// be written, in a directory of its own that is removed when the run ends. The caller calls
// release after the session.
func (t *links) localDir(p *Project) (dir string, release func(), err error) {
	if p.BuildsImage {
		dirs, err := home.TransientDirs()
		return filepath.Dir(dirs.Cache), dirs.Release, err
	}
	if d := p.CacheDir(); d != "" {
		d = filepath.Join(d, "local")
		if os.MkdirAll(filepath.Join(d, "staging"), 0o700) == nil && unix.Access(d, unix.W_OK) == nil {
			return d, func() {}, nil
		}
	}
	tmp, err := os.MkdirTemp("", "volant-local-")
	t.tmp = tmp
	return tmp, func() {}, err
}
