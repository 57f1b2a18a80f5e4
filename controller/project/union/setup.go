package union

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"volant/controller/project/compat"
	"volant/internal/filelock"
)

// Setup installs ansible-core into a virtual environment of its own, with pip.
type Setup struct {
	Dir     string    // of the virtual environment
	Version string    // a series such as "2.22", or a release; "" for the default series
	Python  string    // "" to search for one
	Search  []string  // patterns of directories with Pythons, searched after PATH
	Out     io.Writer // for the output of the tools

	// Replacing is called before work starts on a replacement for an installed ansible-core, with
	// the series or release that takes its place. It may be nil.
	Replacing func(old *Core, version string)

	wheels string // the directory that packages come from; "" for pip's index
}

// Installed returns the ansible-core in the environment, or nil.
func (s *Setup) Installed() *Core { return coreAt(s.Dir, "volant setup") }

// requirement returns what pip must install for a series or release.
func requirement(version string) string {
	if series := compat.Named(version).String(); version == "" || version == series {
		return "ansible-core==" + series + ".*"
	}
	return "ansible-core==" + version
}

// Install installs the newest matching release, unless it is there already. It builds a new
// environment beside the existing one, which it replaces only after success.
func (s *Setup) Install(ctx context.Context) (*Core, error) {
	if old := s.Installed(); old != nil && s.upToDate(ctx, old) {
		return old, nil
	}
	python, err := s.findPython(ctx)
	if err != nil {
		return nil, err
	}
	parent, err := lockDirectory(filepath.Dir(s.Dir))
	if err != nil {
		return nil, err
	}
	defer parent.Close() //nolint:errcheck // only read
	if old := s.Installed(); old != nil && s.Replacing != nil {
		s.Replacing(old, cmp.Or(s.Version, compat.Behavior{}.String()))
	}
	fresh := s.Dir + ".new"
	defer os.RemoveAll(fresh) //nolint:errcheck // the next attempt clears it
	if err := createVenv(ctx, s.Out, python, fresh, s.wheels); err != nil {
		return nil, err
	}
	if err := s.pipInstall(ctx, fresh).Run(); err != nil {
		return nil, fmt.Errorf("installing %s with %s: %w", requirement(s.Version), python, err)
	}
	core := coreAt(fresh, "")
	if core == nil {
		return nil, errors.New("pip succeeded, but ansible-core is not installed")
	}
	if old := s.Installed(); old != nil {
		if err := s.keepAdditions(ctx, filepath.Dir(old.Path), fresh, filepath.Dir(core.Path)); err != nil {
			return nil, err
		}
	}
	if err := moveEnvironment(fresh, s.Dir); err != nil {
		return nil, fmt.Errorf("replacing %s: %w", s.Dir, err)
	}
	return s.Installed(), nil
}

// createVenv creates an empty virtual environment with pip. If the directory wheels, which may be
// "", has a wheel of pip, Python does not need ensurepip, which Debian packages separately.
func createVenv(ctx context.Context, out io.Writer, python, env, wheels string) error {
	for _, pip := range slices.Backward(filesIn(wheels)) {
		if !strings.HasPrefix(filepath.Base(pip), "pip-") || !strings.HasSuffix(pip, ".whl") {
			continue
		}
		err := runTool(ctx, out, python, "-m", "venv", "--clear", env, "--without-pip")
		if err == nil {
			err = runTool(ctx, out, filepath.Join(env, "bin", "python3"), filepath.Join(pip, "pip"), "install", "--isolated", "--quiet", "--no-index", "--ignore-installed", pip)
		}
		if err != nil {
			return fmt.Errorf("creating a virtual environment with %s and %s: %w", python, pip, err)
		}
		return nil
	}
	if err := runTool(ctx, out, python, "-m", "venv", "--clear", env); err != nil {
		return fmt.Errorf("creating a virtual environment with %s (on Debian and Ubuntu, install python3-venv): %w", python, err)
	}
	return nil
}

// pipInstall returns the command that installs ansible-core into env, with more arguments.
func (s *Setup) pipInstall(ctx context.Context, env string, more ...string) *exec.Cmd {
	args := slices.Concat([]string{"-m", "pip", "install", "--disable-pip-version-check", requirement(s.Version)}, more)
	if s.wheels != "" {
		args = append(args, "--no-index", "--find-links", s.wheels)
	}
	cmd := exec.CommandContext(ctx, filepath.Join(env, "bin", "python3"), args...) //nolint:gosec // the environment's own Python
	cmd.Stdout, cmd.Stderr = s.Out, s.Out
	return cmd
}

// upToDate reports whether pip would leave the installed ansible-core as it is.
func (s *Setup) upToDate(ctx context.Context, old *Core) bool {
	if compat.Named(old.Version).String() != compat.Named(s.Version).String() {
		return false
	}
	var out bytes.Buffer
	cmd := s.pipInstall(ctx, s.Dir, "--upgrade", "--dry-run", "--quiet", "--retries=1", "--report=-")
	cmd.Stdout = &out
	var report struct {
		Install []json.RawMessage `json:"install"`
	}
	return cmd.Run() == nil && json.Unmarshal(out.Bytes(), &report) == nil && len(report.Install) == 0
}

// findPython returns a Python that ansible-core runs with.
func (s *Setup) findPython(ctx context.Context) (string, error) {
	b := compat.Named(s.Version)
	if s.wheels != "" {
		python, err := BundlePython(ctx, s.wheels, b.Pythons(), s.Python, s.Search)
		if err != nil {
			return "", fmt.Errorf("the bundle in %s %w", s.wheels, err)
		}
		return python, nil
	}
	python, err := FindPython(ctx, b.Pythons(), s.Python, s.Search)
	if err != nil {
		return "", fmt.Errorf("ansible-core %s %w", b, err)
	}
	return python, nil
}

// FindPython returns a Python of one of the supported versions, which are sorted oldest first and
// are at least one. It prefers python3, then the newest on PATH and in the directories that match
// the patterns of search, and takes a later python3 only if there is no other. If explicit is not
// empty, only that program is considered. The error lacks its subject: "needs Python 3.11 or newer, ...".
func FindPython(ctx context.Context, supported []string, explicit string, search []string) (string, error) {
	needs := fmt.Sprintf("needs Python %s or newer", supported[0])
	if explicit != "" {
		version, usable := probePython(ctx, explicit, supported[0])
		switch {
		case version == "":
			return "", fmt.Errorf("%s, and %s cannot be run", needs, explicit)
		case !usable:
			return "", fmt.Errorf("%s, and %s is Python %s", needs, explicit, version)
		}
		return explicit, nil
	}
	version, usable := probePython(ctx, "python3", supported[0])
	if slices.Contains(supported, version) {
		return "python3", nil
	}
	for _, dir := range append([]string{""}, search...) {
		for _, version := range slices.Backward(supported) {
			found := []string{"python" + version}
			if dir != "" {
				found, _ = filepath.Glob(filepath.Join(dir, "python"+version)) // a bad pattern has no matches
			}
			for _, python := range found {
				if _, ok := probePython(ctx, python, supported[0]); ok {
					return python, nil
				}
			}
		}
	}
	if usable {
		return "python3", nil
	}
	return "", fmt.Errorf("%s, and none was found: install it, or select it with --python", needs)
}

// probePython returns the version of a Python, such as "3.13", and whether it is at least oldest.
// The version is "" if the program cannot be run.
func probePython(ctx context.Context, python, oldest string) (version string, usable bool) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	out, err := exec.CommandContext(ctx, python, "-c", "import sys; print('%d.%d' % sys.version_info[:2])").Output()
	var have, want [2]int
	_, _ = fmt.Sscanf(oldest, "%d.%d", &want[0], &want[1]) // from the table of compat
	if _, scanErr := fmt.Sscanf(string(out), "%d.%d", &have[0], &have[1]); err != nil || scanErr != nil {
		return "", false
	}
	return fmt.Sprintf("%d.%d", have[0], have[1]), slices.Compare(have[:], want[:]) >= 0
}

// lockDirectory creates a directory and locks it until the file is closed.
func lockDirectory(dir string) (*os.File, error) {
	if err := os.MkdirAll(dir, 0o755); err != nil { //nolint:gosec // root installs for every user
		return nil, fmt.Errorf("making %s: %w", dir, err)
	}
	f, err := os.Open(dir)
	if err != nil {
		return nil, err
	}
	// Some network file systems have no locks.
	if err := filelock.TryLock(f); errors.Is(err, unix.EWOULDBLOCK) {
		return nil, errors.Join(fmt.Errorf("another `volant setup` is running in %s", dir), f.Close())
	}
	return f, nil
}

// keepAdditions gives the environment env, whose packages are in site, the collections and the
// packages that the user added to oldSite.
func (s *Setup) keepAdditions(ctx context.Context, oldSite, env, site string) error {
	const collections = "ansible_collections"
	if _, err := os.Stat(filepath.Join(oldSite, collections)); err == nil {
		if err := os.CopyFS(filepath.Join(site, collections), os.DirFS(filepath.Join(oldSite, collections))); err != nil {
			return fmt.Errorf("copying the installed collections: %w", err)
		}
	}
	requested, _ := filepath.Glob(filepath.Join(oldSite, "*.dist-info", "REQUESTED")) // pip marks what is not just a dependency
	for _, marker := range requested {
		name, _, _ := strings.Cut(filepath.Base(filepath.Dir(marker)), "-")
		if slices.Contains([]string{"ansible_core", "pip", "setuptools"}, name) {
			continue
		}
		err := s.pipInstall(ctx, env, name).Run()
		if ctx.Err() != nil {
			return ctx.Err()
		} else if err != nil {
			_, _ = fmt.Fprintf(s.Out, "[WARNING]: The Python package %s could not be reinstalled. Run: %s/bin/pip install %[1]s\n", name, s.Dir)
		}
	}
	return nil
}

// moveEnvironment puts a virtual environment in the place of another. Its scripts contain its path.
func moveEnvironment(from, to string) error {
	scripts, err := os.ReadDir(filepath.Join(from, "bin"))
	if err != nil {
		return err
	}
	for _, script := range scripts {
		if !script.Type().IsRegular() {
			continue
		}
		path := filepath.Join(from, "bin", script.Name())
		text, err := os.ReadFile(path)
		if err == nil && bytes.Contains(text, []byte(from)) && !bytes.Contains(text, []byte{0}) {
			err = os.WriteFile(path, bytes.ReplaceAll(text, []byte(from), []byte(to)), 0o600) // the mode stays
		}
		if err != nil {
			return err
		}
	}
	old := to + ".old"
	if err := os.RemoveAll(old); err != nil {
		return err
	}
	if err := os.Rename(to, old); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := os.Rename(from, to); err != nil {
		return errors.Join(err, os.Rename(old, to))
	}
	return os.RemoveAll(old)
}
