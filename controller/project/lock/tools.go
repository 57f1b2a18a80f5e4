package lock

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"volant/controller/project/union"
	"volant/internal/lazyregexp"
)

// Options say which programs resolve and build, and where they report.
type Options struct {
	Python   string    // the interpreter; "" to search for one
	Search   []string  // patterns of directories with interpreters, searched after PATH
	Offline  string    // an unpacked bundle that replaces all sources; may be ""
	Progress io.Writer // for one line at each step
}

// tools runs pip, ansible-galaxy and git for a project.
type tools struct {
	Options
	project *requirements
	temp    string   // removed by close
	venv    string   // has no pip of its own
	pipPath string   // a wheel or directory from which pip is imported
	held    *os.File // a lock that the programs keep if this process is killed; may be nil

	pythonVersion string    // of venv, such as 3.12
	slow          *progress // may be nil
}

func newTools(opt Options, project *requirements) (*tools, error) {
	temp, err := os.MkdirTemp("", "volant-lock-")
	return &tools{Options: opt, project: project, temp: temp}, err
}

func (t *tools) close() { _ = os.RemoveAll(t.temp) } // a temporary directory

// report prints the line of a step.
func (t *tools) report(format string, args ...any) {
	fmt.Fprintf(t.Progress, format+"\n", args...)
	if t.slow != nil {
		t.slow.begin()
	}
}

// inspectPython prints the interpreter's real path, its version, and then the places that have pip.
const inspectPython = union.WithoutWorkingDirectory + `import glob, importlib.util, os, sysconfig
print(os.path.realpath(sys._base_executable))
print("%d.%d" % sys.version_info[:2])
spec = importlib.util.find_spec("pip")
print(*(spec.submodule_search_locations if spec else []),
      *glob.glob(sysconfig.get_path("stdlib") + "/ensurepip/_bundled/pip-*.whl"),
      *glob.glob((sysconfig.get_config_var("WHEEL_PKG_DIR") or os.devnull) + "/pip-*.whl"),
      *glob.glob("/usr/share/python-wheels/pip-*.whl"), sep="\n")`

// createVenv creates an empty virtual environment with one of some Python versions. It needs
// neither root nor ensurepip. The environment links to the versioned interpreter, so that it is
// found to be broken when the system replaces that.
func (t *tools) createVenv(ctx context.Context, dir string, versions []string) error {
	python, err := union.FindPython(ctx, versions, t.Python, t.Search)
	if t.Offline != "" {
		python, err = union.BundlePython(ctx, t.Offline, versions, t.Python, t.Search)
	}
	if err != nil {
		return fmt.Errorf("the environment %w", err)
	}
	out, err := t.run(ctx, nil, python, "-c", inspectPython)
	if err != nil {
		return err
	}
	python, pips, _ := strings.Cut(out, "\n")
	t.pythonVersion, pips, _ = strings.Cut(pips, "\n")
	t.pipPath, _, _ = strings.Cut(pips, "\n")
	if t.Offline != "" {
		entries, _ := os.ReadDir(t.Offline) // the lock was read from it
		for _, e := range entries {
			if strings.HasPrefix(e.Name(), "pip-") && strings.HasSuffix(e.Name(), ".whl") {
				t.pipPath = filepath.Join(t.Offline, e.Name())
			}
		}
	}
	if t.pipPath == "" {
		return fmt.Errorf("%s has no pip; install python3-pip or python3-venv, or use an offline bundle", python)
	}
	if !strings.HasSuffix(t.pipPath, ".whl") { // the packages beside it must stay invisible
		alone, err := os.MkdirTemp(t.temp, "pip-")
		if err = errors.Join(err, os.Symlink(t.pipPath, filepath.Join(alone, "pip"))); err != nil {
			return err
		}
		t.pipPath = alone
	}
	t.venv = dir
	_, err = t.run(ctx, nil, python, "-I", "-m", "venv", "--clear", "--without-pip", dir)
	return err
}

// python runs code that can import pip. It gets no credentials of a server's project, because pip
// runs the code of the packages that it builds.
func (t *tools) python(ctx context.Context, code string, args ...string) (string, error) {
	environ := []string{
		"PYTHONPATH=" + t.pipPath, "PIP_NO_INPUT=1", "PIP_DISABLE_PIP_VERSION_CHECK=1", "PIP_USER=0", "PIP_PROGRESS_BAR=off",
		"VOLANT_GIT_KEY=" + os.DevNull, "VOLANT_GIT_LOGIN=" + os.DevNull,
	}
	return t.run(ctx, environ, filepath.Join(t.venv, "bin", "python3"), append([]string{"-c", union.WithoutWorkingDirectory + "\n" + code}, args...)...)
}

const runPip = "import runpy; runpy.run_module('pip', run_name='__main__')"

func (t *tools) pip(ctx context.Context, args ...string) error {
	_, err := t.python(ctx, runPip, args...)
	return err
}

// redirecting are the variables that make Python, pip or git work in another place. git sets its
// own for hooks, where they would apply ansible-galaxy's checkouts to the user's repository.
var redirecting = []string{
	"PYTHONPATH", "PYTHONHOME", "PIP_TARGET", "PIP_PREFIX", "PIP_ROOT", "PIP_PYTHON",
	"GIT_DIR", "GIT_COMMON_DIR", "GIT_WORK_TREE", "GIT_INDEX_FILE", "GIT_OBJECT_DIRECTORY", "GIT_QUARANTINE_PATH",
}

// inherited returns the environment for the tools. ansible-galaxy needs an installed UTF-8 locale.
func inherited() []string {
	environ := slices.DeleteFunc(os.Environ(), func(variable string) bool {
		name, _, _ := strings.Cut(variable, "=")
		return slices.Contains(redirecting, name)
	})
	return append(environ, "LC_ALL="+union.UTF8Locale())
}

// run runs a program in the project's directory and returns its standard output.
func (t *tools) run(ctx context.Context, environ []string, program string, args ...string) (string, error) {
	var stdout, stderr bytes.Buffer
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Dir, cmd.Stdout, cmd.Stderr = t.project.dir, &stdout, &stderr
	cmd.Env = slices.Concat(inherited(), []string{"TMPDIR=" + t.temp}, environ)
	cmd.WaitDelay = time.Second // a background process of git or ssh may hold the pipes
	if t.held != nil && program != "git" {
		cmd.ExtraFiles = []*os.File{t.held}
	}
	var err error
	if t.slow == nil {
		err = cmd.Run()
	} else {
		cmd.Stdout = io.MultiWriter(&stdout, t.slow)
		err = t.slow.during(cmd.Run)
	}
	switch {
	case ctx.Err() != nil:
		return "", ctx.Err()
	case err == nil, errors.Is(err, exec.ErrWaitDelay):
		return stdout.String(), nil
	case stderr.Len()+stdout.Len() == 0:
		return "", fmt.Errorf("%s: %w", program, err)
	case stderr.Len() == 0:
		return "", errors.New(cause(stdout.String()))
	}
	return "", errors.New(cause(stderr.String()))
}

var (
	errorStart = lazyregexp.New(`(?m)^(\[ERROR\]: |ERROR[:!] |\[WARNING\]: - |fatal: )`)
	errorLabel = lazyregexp.New(`(?m)^(\[ERROR\]:|ERROR[:!]|\[WARNING\]: -) `)
	galaxyHint = lazyregexp.New(`(?m)^(Hint: Pre-releases|.*you can use --ignore-errors).*`) // volant lock lacks these options
	emptyLines = lazyregexp.New(`\n\s*\n`)
	noise      = lazyregexp.New(`[\x00-\x08\x0b-\x1f\x7f]| \(from (line \d+ of|-r) \S*volant-lock-\S+( \(line \d+\)\))?|-r \S*volant-lock-\S+ \(line \d+\)`)
)

// cause shortens the output of a program that failed.
func cause(output string) string {
	const limit = 2000
	if at := errorStart.FindStringIndex(output); at != nil {
		output = output[at[0]:]
	}
	output = errorLabel.ReplaceAllString(galaxyHint.ReplaceAllString(Redact(output), ""), "")
	output = emptyLines.ReplaceAllString(noise.ReplaceAllString(output, ""), "\n")
	if len(output) > limit {
		output = output[:limit/2] + "\n...\n" + output[len(output)-limit/2:]
	}
	return strings.TrimSpace(strings.ToValidUTF8(output, ""))
}

// tempFile writes a file that only this user can read.
func (t *tools) tempFile(suffix string, content []byte) (string, error) {
	f, err := os.CreateTemp(t.temp, "*"+suffix)
	if err != nil {
		return "", err
	}
	_, err = f.Write(content)
	return f.Name(), errors.Join(err, f.Close())
}

// commit returns the commit that the ref of a git source has now.
func (t *tools) commit(ctx context.Context, e Entry) (string, error) {
	if commitForm.MatchString(e.Ref) {
		return e.Ref, nil
	}
	url, _, _ := strings.Cut(t.project.credentials.restore(e.Source), "#")
	ref := strings.TrimPrefix(e.Ref, "origin/")
	if ref == "" {
		ref = "HEAD"
	}
	out, err := t.run(ctx, nil, "git", "-C", t.temp, "ls-remote", "--", url, ref, ref+"^{}")
	if err != nil {
		return "", fmt.Errorf("reading %s: %w", e.Source, err)
	}
	for _, wanted := range []string{"refs/tags/" + ref + "^{}", "refs/tags/" + ref, "refs/heads/" + ref, ref + "^{}", ref} {
		for line := range strings.Lines(out) {
			if commit, name, _ := strings.Cut(strings.TrimSpace(line), "\t"); name == wanted {
				return commit, nil
			}
		}
	}
	clone, err := t.clone(ctx, e) // it may be an abbreviated commit
	if err != nil {
		return "", err
	}
	out, err = t.run(ctx, nil, "git", "-C", clone, "rev-parse", "--verify", "--end-of-options", ref+"^{commit}")
	if err != nil {
		return "", fmt.Errorf("%s has no branch, tag or commit %s", e.Source, ref)
	}
	return strings.TrimSpace(out), nil
}

// clone returns the directory of a new bare clone of a git source.
func (t *tools) clone(ctx context.Context, e Entry) (string, error) {
	url, _, _ := strings.Cut(t.project.credentials.restore(e.Source), "#")
	dir, err := os.MkdirTemp(t.temp, "clone-")
	if err != nil {
		return "", err
	}
	if _, err := t.run(ctx, nil, "git", "clone", "--quiet", "--bare", "--", url, dir); err != nil {
		return "", fmt.Errorf("reading %s: %w", e.Source, err)
	}
	return dir, nil
}
