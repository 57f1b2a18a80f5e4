package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"volant/controller/project/compat"
	"volant/controller/project/lock"
	"volant/internal/py/value"
)

// LockUse says how a command uses the environment of a project's lock.
type LockUse int

// The uses of a lock. The zero value ignores it.
const (
	LockIfInstalled LockUse = iota + 1 // it builds nothing
	LockIfPossible                     // errors are warnings, so that a broken lock cannot block a recovery
	LockRequired
)

// FetchingEnv is set for the command with which pull updates a checkout. That may repair its lock.
const FetchingEnv = "VOLANT_PULL_FETCHING"

// LockOptions is --locked. Parse reads it.
type LockOptions struct {
	Locked bool `help:"Fail if volant.lock is missing or out of date."`
}

// lockState is what a process keeps between loads of its configuration.
type lockState struct {
	ctx         context.Context
	use         LockUse
	environment *lock.Environment
	replaced    map[string]*string // the original values of environment variables; nil for unset
	warned      []string
}

// UseLock makes Configure apply the project's lock. ctx ends a build.
func (p *Process) UseLock(ctx context.Context, use LockUse) {
	if _, fetching := p.Getenv(FetchingEnv); fetching {
		use = min(use, LockIfPossible)
	}
	p.lock = &lockState{ctx: ctx, use: use, replaced: map[string]*string{}}
}

// reset undoes the effects of a lock on the process, since the next configuration may be of another project.
func (l *lockState) reset() {
	if l == nil || l.environment == nil {
		return
	}
	for name, original := range l.replaced {
		_ = os.Unsetenv(name) // the name is valid
		if original != nil {
			_ = os.Setenv(name, *original)
		}
	}
	l.environment.Close()
	l.environment = nil
}

// LeaveEnvironment keeps the programs that are started from now on out of the lock's environment.
func (p *Process) LeaveEnvironment() { p.lock.reset() }

// setPath sets a variable for the programs that this process starts.
func (l *lockState) setPath(name string, dirs []string) {
	l.replaced[name] = nil
	if original, ok := os.LookupEnv(name); ok {
		l.replaced[name] = &original
	}
	_ = os.Setenv(name, strings.Join(dirs, string(filepath.ListSeparator))) // paths have no NUL
}

// EnvironmentsDir returns the directory of the environments of locks.
func (p *Session) EnvironmentsDir() (string, error) {
	if dir := p.Config.String("VOLANT_ENVIRONMENTS_DIR"); dir != "" {
		return dir, nil
	}
	if p.CacheDir() == "" {
		return "", errors.New("there is no home directory for the environment of " + lock.Name + "; set HOME or VOLANT_ENVIRONMENTS_DIR")
	}
	return filepath.Join(p.CacheDir(), "environments"), nil
}

// PythonSearch returns the patterns of directories that have more Python versions than PATH.
func (p *Session) PythonSearch() []string {
	pyenv, _ := p.Getenv("PYENV_ROOT")
	if pyenv == "" {
		pyenv = filepath.Join(p.Home, ".pyenv")
	}
	return []string{filepath.Join(pyenv, "versions", "*", "bin")}
}

// LockOptions returns the default options for building an environment.
func (p *Session) LockOptions() lock.Options {
	return lock.Options{Search: p.PythonSearch(), Progress: p.Stderr}
}

// InstallLock returns the environment of a lock, and builds it if necessary.
func (p *Session) InstallLock(ctx context.Context, f *lock.File, opt lock.Options) (*lock.Environment, error) {
	root, err := p.EnvironmentsDir()
	if err != nil {
		return nil, err
	}
	environment, err := f.Install(ctx, root, opt)
	if err != nil {
		return nil, err
	}
	environment.UsedBy(f.Path)
	if p.Config.String("VOLANT_ENVIRONMENTS_DIR") == "" {
		_, _ = lock.Prune(root, lock.KeepUnused) // the next build tries again
	}
	return environment, nil
}

// applyLock activates the project's lock, if the command uses one.
func (p *Session) applyLock() error {
	if p.lock == nil || p.lock.use == 0 || p.Gave("--on") {
		return nil
	}
	err := p.activateLock()
	if err != nil && p.lock.use != LockRequired && p.lock.ctx.Err() == nil {
		p.warnOfLock("Continuing without %s: %s", lock.Name, err)
		return nil
	}
	return err
}

func (p *Session) warnOfLock(format string, args ...any) {
	if text := fmt.Sprintf(format, args...); !slices.Contains(p.lock.warned, text) {
		p.lock.warned = append(p.lock.warned, text)
		p.Warn(text)
	}
}

func (p *Session) activateLock() error {
	path, err := lock.Find(p.Dir)
	if path == "" {
		if err == nil && p.locked {
			err = fmt.Errorf("--locked needs a %s, and %s has none; run `volant lock`", lock.Name, p.Dir)
		}
		return err
	}
	digest, err := lock.Digest(path)
	if err != nil {
		return err
	}
	root, err := p.EnvironmentsDir()
	if err != nil {
		return err
	}
	if environment := lock.Open(lock.EnvironmentDir(root, digest)); environment != nil {
		p.lock.environment = environment
		environment.UsedBy(path)
		p.activate(path, digest, environment)
		return p.reportStale(cmp.Or(environment.Stale(path), p.hiddenPackages()))
	}
	f, err := lock.Read(path)
	if err != nil {
		return err
	}
	if p.lock.use == LockIfInstalled {
		p.followCore(path, f.Core)
		return nil
	}
	if err := p.reportStale(f.Changed()); err != nil {
		return err
	}
	if p.lock.environment, err = p.InstallLock(p.lock.ctx, f, p.LockOptions()); err != nil {
		return err
	}
	p.activate(path, f.Digest, p.lock.environment)
	return p.reportStale(p.hiddenPackages())
}

// hiddenPackages returns an error if PYTHONPATH replaces locked Python packages.
func (p *Session) hiddenPackages() error {
	list, _ := p.Getenv("PYTHONPATH")
	if hidden := lock.HiddenPackages(p.EnvironmentDir, filepath.SplitList(list)); len(hidden) > 0 {
		return fmt.Errorf("PYTHONPATH replaces packages of %s with %s; unset it", lock.Name, strings.Join(hidden, ", "))
	}
	return nil
}

// reportStale returns the error of a stale lock if that is fatal, and otherwise shows it.
func (p *Session) reportStale(stale error) error {
	if stale != nil && p.lock.use == LockRequired && (p.locked || p.Config.Bool("VOLANT_LOCKED")) {
		return stale
	}
	if stale != nil && p.lock.use != LockIfInstalled {
		p.warnOfLock("%s.", stale)
	}
	return nil
}

// followCore selects the behavior of the locked ansible-core, unless the user has chosen.
func (p *Session) followCore(path, core string) {
	const setting = "VOLANT_CORE_BEHAVIOR"
	auto := p.Config.String(setting) == compat.Auto && p.UsersCoreSetting() == ""
	if auto || !p.Config.IsSet(setting) {
		p.Config.Override(setting, compat.Named(core).String(), path)
		p.Config.SetBehavior(compat.Named(core))
	}
}

// activate makes this process and its children use an environment. Its collections and roles come
// before the configured paths, and replace the default ones.
func (p *Session) activate(path, digest string, environment *lock.Environment) {
	p.Lock, p.EnvironmentDir = digest, environment.Dir
	p.followCore(path, environment.Core)
	if p.UsersCoreSetting() != "" {
		p.warnOfLock("ansible_core is set (%s), so the ansible-core and the Python packages of %s are not used.", p.Config.Lookup("VOLANT_ANSIBLE_CORE").Origin, lock.Name)
	}
	for _, v := range []struct{ setting, variable, dir string }{
		{"COLLECTIONS_PATHS", "ANSIBLE_COLLECTIONS_PATH", "collections"}, {"DEFAULT_ROLES_PATH", "ANSIBLE_ROLES_PATH", "roles"},
	} {
		dirs := []string{filepath.Join(environment.Dir, v.dir)}
		for _, dir := range p.Config.Strings(v.setting) {
			if p.Config.IsSet(v.setting) && !strings.HasPrefix(dir, filepath.Dir(environment.Dir)+"/") { // not inherited from another command
				dirs = append(dirs, dir)
			}
		}
		p.Config.Override(v.setting, value.Strings(dirs...), path)
		p.lock.setPath(v.variable, dirs)
	}
	p.lock.setPath("PATH", append([]string{filepath.Join(environment.Dir, "bin")}, filepath.SplitList(os.Getenv("PATH"))...))
}
