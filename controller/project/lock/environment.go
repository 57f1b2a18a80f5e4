package lock

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"volant/internal/atomicfile"
	"volant/internal/filelock"
	"volant/internal/lazyregexp"
	"volant/internal/platform"
	"volant/internal/plural"
	"volant/internal/wait"
)

// An environment is a virtual environment of Python with these additions:
//
//	collections/, roles/
//	volant.json    written last: without it, the directory is not an environment
//	projects/      links to the lock files that have used it
//
// A process that uses an environment holds a shared lock on volant.json. One that builds or removes
// an environment holds an exclusive lock on the parent directory.
const stateFile = "volant.json"

// KeepUnused is how long an environment stays after its last use once no lock file describes it.
// Another branch of the project may still need it.
const KeepUnused = 7 * 24 * time.Hour

// Environment is the installed content of a lock. It has what commands need without parsing the lock.
type Environment struct {
	Core   string
	Inputs []Input

	Dir  string `json:"-"`
	held *os.File
}

// EnvironmentDir returns the directory of a lock's environment.
func EnvironmentDir(root, digest string) string {
	return filepath.Join(root, digest[:32]+"-"+runtime.GOARCH)
}

var environmentName = lazyregexp.New(`^[0-9a-f]{32}-\w+$`)

// Installed reports whether dir is a complete environment whose Python still exists, and in which
// no collection or role was installed or removed since, for example by a playbook.
func Installed(dir string) bool {
	built, err := os.Stat(filepath.Join(dir, stateFile))
	if err != nil {
		return false
	}
	if _, err := os.Stat(filepath.Join(dir, "bin", "python3")); err != nil {
		return false
	}
	collections := installPath(dir, kindCollection, "")
	parents := []string{installPath(dir, kindRole, ""), collections}
	namespaces, _ := os.ReadDir(collections) // there may be none
	for _, namespace := range namespaces {
		if !strings.Contains(namespace.Name(), ".") {
			parents = append(parents, filepath.Join(collections, namespace.Name()))
		}
	}
	return !slices.ContainsFunc(parents, func(parent string) bool {
		info, err := os.Stat(parent)
		return err == nil && info.ModTime().After(built.ModTime())
	})
}

// Open returns the environment in dir, or nil if it is not installed. It cannot be removed until it
// is closed.
func Open(dir string) *Environment {
	f, err := os.Open(filepath.Join(dir, stateFile))
	if err != nil {
		return nil
	}
	e := &Environment{Dir: dir, held: f}
	_ = filelock.LockShared(f) // some network file systems have no locks
	text, err := io.ReadAll(f)
	if err != nil || json.Unmarshal(text, e) != nil || !Installed(dir) {
		e.Close()
		return nil
	}
	return e
}

// Close lets the environment be removed.
func (e *Environment) Close() { _ = e.held.Close() } // only read

// UsedBy records that the lock file at path needs the environment now. An environment in a
// read-only directory works without that.
func (e *Environment) UsedBy(path string) {
	now := time.Now()
	_ = os.Symlink(path, filepath.Join(e.Dir, "projects", sum([]byte(path))[:16]))
	_ = os.Chtimes(e.Dir, now, now)
}

// Stale returns an error if the requirements beside the lock file at path have changed.
func (e *Environment) Stale(path string) error { return staleness(path, e.Inputs) }

// Hidden returns the directories below dir that take precedence over a role or collection of an environment
// for playbooks in dir.
func Hidden(environment, dir string) (paths []string) {
	for _, kind := range []string{kindCollection, kindRole} {
		if !exists(installPath(dir, kind, "")) {
			continue
		}
		for _, name := range installedNames(environment, kind) {
			if path := installPath(dir, kind, name); exists(path) {
				paths = append(paths, path)
			}
		}
	}
	return paths
}

// lockRoot waits until no other process builds or removes an environment below root.
func lockRoot(ctx context.Context, root string, progress io.Writer) (*os.File, error) {
	if err := os.MkdirAll(root, 0o755); err != nil { //nolint:gosec // an image's users may share environments
		return nil, fmt.Errorf("%w; set VOLANT_ENVIRONMENTS_DIR to a directory that you can write to", err)
	}
	f, err := os.Open(root)
	if err != nil {
		return nil, err
	}
	for first := true; !tryLock(f); first = false {
		if first {
			fmt.Fprintf(progress, "Waiting for another process that is building an environment in %s\n", root)
		}
		if !wait.Sleep(ctx, 100*time.Millisecond) {
			return nil, errors.Join(ctx.Err(), f.Close())
		}
	}
	return f, nil
}

// tryLock takes an exclusive lock. It succeeds on a file system without locks.
func tryLock(f *os.File) bool {
	return !errors.Is(filelock.TryLock(f), unix.EWOULDBLOCK)
}

// openToLock opens a file or directory for an exclusive lock. NFS grants that only on a file that
// is open for writing.
func openToLock(path string) (*os.File, error) {
	if f, err := os.OpenFile(path, os.O_RDWR, 0); err == nil {
		return f, nil
	}
	return os.Open(path)
}

// locksShowUse reports whether each process that uses an environment below root has a lock that
// this process can see. A network file system may keep locks on the machine that took them.
func locksShowUse(root string) bool {
	f, err := os.Open(root)
	if err != nil {
		return false
	}
	defer f.Close() //nolint:errcheck // only read
	err = filelock.TryLock(f)
	hasLocks := err == nil || errors.Is(err, unix.EWOULDBLOCK)
	if err == nil {
		_ = filelock.Unlock(f) // closing does it too, unless a child process shares the file
	}
	return hasLocks && platform.OnLocalFileSystem(int(f.Fd()))
}

// Install returns the lock's environment below root, and builds it if necessary.
func (f *File) Install(ctx context.Context, root string, opt Options) (*Environment, error) {
	held, err := lockRoot(ctx, root, opt.Progress)
	if err != nil {
		return nil, err
	}
	defer held.Close() //nolint:errcheck // only read
	dir := EnvironmentDir(root, f.Digest)
	if e := Open(dir); e != nil {
		return e, nil
	}
	if state, err := openToLock(filepath.Join(dir, stateFile)); err == nil {
		defer state.Close() //nolint:errcheck // only read
		if !tryLock(state) {
			return nil, fmt.Errorf("the environment %s was modified and must be built again, but a command still uses it; try again later", dir)
		}
		fmt.Fprintln(opt.Progress, "The environment was modified, or its Python was removed")
	}
	if err := discard(dir); err != nil {
		return nil, err
	}
	if err := f.build(ctx, dir, opt, held); err != nil {
		return nil, errors.Join(err, discard(dir))
	}
	e := Open(dir)
	if e == nil {
		return nil, fmt.Errorf("%s was removed while it was built", dir)
	}
	return e, nil
}

// tools returns the tools for installing the lock. The project's files only supply credentials and
// indexes, so errors in them do not matter.
func (f *File) tools(opt Options) (*tools, error) {
	if f.edited != nil {
		return nil, f.edited
	}
	project, _ := readProject(filepath.Dir(f.Path), f.addedFiles())
	return newTools(opt, project)
}

func (f *File) build(ctx context.Context, dir string, opt Options, held *os.File) error {
	t, err := f.tools(opt)
	if err != nil {
		return err
	}
	defer t.close()
	t.held = held
	started := time.Now()
	t.report("Building the environment of %s in %s", Name, dir)
	if err := f.populate(ctx, t, dir); err != nil {
		return err
	}
	if err := os.Mkdir(filepath.Join(dir, "projects"), 0o755); err != nil { //nolint:gosec // as its parent
		return err
	}
	state, err := json.Marshal(Environment{Core: f.Core, Inputs: f.Inputs})
	if err != nil {
		return err
	}
	if err := platform.SyncFileSystem(held); err != nil { // or a power failure could leave empty files in a complete environment
		return err
	}
	t.report("Built the environment in %.1fs", time.Since(started).Seconds())
	return atomicfile.Replace(filepath.Join(dir, stateFile), state, 0o644)
}

// populate installs the content of the lock in dir.
func (f *File) populate(ctx context.Context, t *tools, dir string) error {
	if err := t.createVenv(ctx, dir, f.Python); err != nil {
		return fmt.Errorf("%s: %w", f.Path, err)
	}
	otherPython := !slices.Contains(f.Python, t.pythonVersion)
	if otherPython {
		t.report("[WARNING]: %s was resolved for Python %s, but is built with %s. Install one of those, or run `volant lock` with this one.",
			Name, strings.Join(f.Python, ", "), t.pythonVersion)
	}
	t.report("Installing ansible-core %s and %s", f.Core, plural.Count(len(f.Packages)-1, "other Python package"))
	if err := t.installPackages(ctx, f.packagesFor(t.pythonVersion)); err != nil {
		return fmt.Errorf("%s: %w", f.Path, err)
	}
	if err := t.pip(ctx, "check"); err != nil {
		return fmt.Errorf("the Python packages of %s are incomplete on this system; run `volant lock`: %w", f.Path, err)
	}
	if !exists(filepath.Join(dir, "bin", "ansible-galaxy")) {
		return fmt.Errorf("pip did not install into %s; remove target, prefix and root from its configuration", dir)
	}
	err := f.fetch(ctx, t, dir)
	if err == nil && otherPython {
		err = f.checkRequirements(ctx, t, dir)
	}
	for _, pattern := range []string{"collections/ansible_collections/*.info", sitePackages + "/*.dist-info/direct_url.json"} {
		notes, _ := fs.Glob(os.DirFS(dir), pattern) // they have URLs with credentials
		for _, name := range notes {
			err = errors.Join(err, os.RemoveAll(filepath.Join(dir, name)))
		}
	}
	return err
}

const sitePackages = "lib/python3*/site-packages"

// HiddenPackages returns the modules in the directories of PYTHONPATH that take precedence over
// those of an environment.
func HiddenPackages(environment string, pythonPath []string) (paths []string) {
	if len(pythonPath) == 0 {
		return nil
	}
	installed, _ := fs.Glob(os.DirFS(environment), sitePackages+"/[^_]*") // the pattern is valid
	for _, dir := range pythonPath {
		for _, name := range installed {
			module := filepath.Join(dir, strings.TrimSuffix(filepath.Base(name), ".py"))
			for _, path := range []string{module + ".py", filepath.Join(module, "__init__.py")} {
				if exists(path) {
					paths = append(paths, path)
				}
			}
		}
	}
	return paths
}

// discard removes a directory so that no part of it is ever taken for an environment.
func discard(dir string) error {
	if err := os.Remove(filepath.Join(dir, stateFile)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return os.RemoveAll(dir)
}

// Remove removes an environment unless a process uses or builds one beside it, and reports whether it did.
func Remove(dir string) (bool, error) {
	for _, path := range []string{filepath.Dir(dir), filepath.Join(dir, stateFile)} {
		f, err := openToLock(path)
		if errors.Is(err, fs.ErrNotExist) { // the rest of an interrupted build
			continue
		}
		if err != nil {
			return false, err
		}
		defer f.Close() //nolint:errcheck // only read
		if !tryLock(f) {
			return false, nil
		}
	}
	return true, discard(dir)
}

// Prune removes the environments below root that no lock file describes and that were last used longer
// ago than keep, and the remains of interrupted builds. It returns their directories. Where it
// cannot tell whether they are in use, it removes none and names them in the error.
func Prune(root string, keep time.Duration) (removed []string, err error) {
	return prune(root, keep, locksShowUse(root))
}

func prune(root string, keep time.Duration, useIsKnown bool) (removed []string, err error) {
	var unknown []string
	entries, _ := os.ReadDir(root) // there may be none
	for _, entry := range entries {
		dir := filepath.Join(root, entry.Name())
		info, statErr := entry.Info()
		if statErr != nil || !environmentName.MatchString(entry.Name()) {
			continue
		}
		links, _ := os.ReadDir(filepath.Join(dir, "projects"))
		needed := slices.ContainsFunc(links, func(link fs.DirEntry) bool {
			digest, err := Digest(filepath.Join(dir, "projects", link.Name()))
			return err == nil && digest[:32] == entry.Name()[:32]
		})
		if exists(filepath.Join(dir, stateFile)) && (needed || time.Since(info.ModTime()) < keep) {
			continue
		}
		if !useIsKnown {
			unknown = append(unknown, dir)
			continue
		}
		done, removeErr := Remove(dir)
		if done && removeErr == nil {
			removed = append(removed, dir)
		}
		err = errors.Join(err, removeErr)
	}
	if len(unknown) > 0 {
		return nil, fmt.Errorf("nothing was removed: %s is on a network file system or has no locks, so Volant cannot tell what is in use. "+
			"No lock file on this machine describes these directories; delete them when no machine runs a command with them:\n  %s",
			root, strings.Join(unknown, "\n  "))
	}
	return removed, err
}
