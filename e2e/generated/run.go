package generated

import (
	"bufio"
	"context"
	"crypto/sha256"
	_ "embed"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"volant/controller/project/lang/template/difftest"
	"volant/internal/lazyregexp"
)

//go:embed testdata/forks.py
var forks string

// limit bounds one run of either program.
const limit = 3 * time.Minute

// tooLong is the exit code of a run that limit ended, or the memory limit in forks.py.
const tooLong = -999

// Outcome is what a run left behind.
type Outcome struct {
	Code           int
	Stdout, Stderr string
	Files          map[string]string
}

// TimedOut reports whether the run was ended at its limit of time or memory.
func (o Outcome) TimedOut() bool { return o.Code == tooLong }

// Programs runs projects with both programs, in the same directory.
type Programs struct {
	work   string
	volant string
	env    []string
	python string
	ref    *exec.Cmd
	in     io.WriteCloser
	out    *bufio.Reader
	// Answers is a directory where ansible-core's outcomes are kept, if any: the
	// same project is not run again.
	Answers string
}

// Start prepares both programs. volant is the path of Volant, work a directory of the test, and env
// has additional environment variables.
func Start(ctx context.Context, volant, work string, env ...string) (*Programs, error) {
	py, err := difftest.Python()
	if err != nil {
		return nil, err
	}
	p := &Programs{work: work, volant: volant, python: py, env: []string{
		"PATH=" + filepath.Dir(py) + ":/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin",
		"HOME=" + filepath.Join(work, "home"), "LC_ALL=C.UTF-8", "PYTHONHASHSEED=0", "COLUMNS=80",
		"VOLANT_ANSIBLE_CORE=" + filepath.Dir(filepath.Dir(py)), "VOLANT_STATE_DIR=" + filepath.Join(work, "state"),
		"ANSIBLE_REMOTE_TMP=" + filepath.Join(work, "home", "tmp"), // the default is below the account's home directory, whatever HOME is
	}}
	p.env = append(p.env, env...)
	if err := os.MkdirAll(filepath.Join(work, "home"), 0o700); err != nil {
		return nil, err
	}
	script := filepath.Join(work, "forks.py")
	if err := os.WriteFile(script, []byte(forks), 0o600); err != nil {
		return nil, err
	}
	p.ref = exec.CommandContext(ctx, py, script)
	p.ref.Env, p.ref.Dir = p.env, work
	if p.in, err = p.ref.StdinPipe(); err != nil {
		return nil, err
	}
	out, err := p.ref.StdoutPipe()
	if err != nil {
		return nil, err
	}
	p.out = bufio.NewReader(out)
	if err := p.ref.Start(); err != nil {
		return nil, fmt.Errorf("starting ansible-core: %w", err)
	}
	return p, nil
}

// Close ends ansible-core.
func (p *Programs) Close() error {
	return errors.Join(p.in.Close(), p.ref.Wait())
}

// Dir is the directory in which projects run.
func (p *Programs) Dir() string { return filepath.Join(p.work, "p") }

// Reference is what ansible-core does with a project: run, or read from Answers.
func (p *Programs) Reference(project *Project) (Outcome, error) {
	if p.Answers == "" {
		o, err := p.RunReference(project)
		return o.Settled(), err
	}
	file := filepath.Join(p.Answers, p.key(project))
	var o Outcome
	if b, err := os.ReadFile(file); err == nil && json.Unmarshal(b, &o) == nil {
		return o.Settled(), nil
	}
	o, err := p.RunReference(project)
	if err != nil || o.Code == tooLong {
		return o.Settled(), err
	}
	b, err := json.Marshal(o)
	if err == nil {
		err = os.WriteFile(file, b, 0o600)
	}
	return o.Settled(), err
}

// Forget drops the kept outcome of a project, so that it is run again.
func (p *Programs) Forget(project *Project) {
	if p.Answers != "" {
		_ = os.Remove(filepath.Join(p.Answers, p.key(project)))
	}
}

// key names the outcome of a project: its files and options, and what they run with.
func (p *Programs) key(project *Project) string {
	sum := sha256.Sum256([]byte(strings.ReplaceAll(strings.Join(p.env, "\n"), p.work, "WORK") + forks + project.String()))
	return hex.EncodeToString(sum[:16]) + ".json"
}

// RunReference runs a project with ansible-core, and returns its output as it was printed.
func (p *Programs) RunReference(project *Project) (Outcome, error) {
	if err := project.Write(p.Dir()); err != nil {
		return Outcome{}, err
	}
	stdout, stderr := filepath.Join(p.work, "stdout"), filepath.Join(p.work, "stderr")
	req, err := json.Marshal(map[string]any{
		"dir": p.Dir(), "out": stdout, "err": stderr,
		"argv": append([]string{filepath.Join(filepath.Dir(p.python), "ansible-playbook")}, project.Args...), "timeout": limit.Seconds(),
	})
	if err != nil {
		return Outcome{}, err
	}
	if _, err := p.in.Write(append(req, '\n')); err != nil {
		return Outcome{}, fmt.Errorf("asking ansible-core: %w", err)
	}
	line, err := p.out.ReadString('\n')
	if err != nil {
		return Outcome{}, fmt.Errorf("reading ansible-core's answer: %w", err)
	}
	o := Outcome{}
	if o.Code, err = strconv.Atoi(strings.TrimSpace(line)); err != nil {
		return Outcome{}, err
	}
	for file, to := range map[string]*string{stdout: &o.Stdout, stderr: &o.Stderr} {
		b, err := os.ReadFile(file)
		if err != nil {
			return Outcome{}, err
		}
		*to = string(b)
	}
	return p.gather(o)
}

// Volant runs a project with Volant.
func (p *Programs) Volant(ctx context.Context, project *Project) (Outcome, error) {
	if err := project.Write(p.Dir()); err != nil {
		return Outcome{}, err
	}
	o, err := p.RunVolant(ctx, nil, append([]string{"ansible-playbook"}, project.Args...))
	return o.Settled(), err
}

// RunVolant runs Volant on what is in Dir, and returns its output as it was printed. env has
// additional environment variables, and argv starts with the name that Volant answers to.
func (p *Programs) RunVolant(ctx context.Context, env, argv []string) (Outcome, error) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	cmd := exec.CommandContext(ctx, p.volant)
	cmd.Args = argv
	cmd.Dir, cmd.Env = p.Dir(), slices.Concat(p.env, env, []string{"PWD=" + p.Dir()})
	var stdout, stderr strings.Builder
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	cmd.WaitDelay = time.Second
	err := cmd.Run()
	o := Outcome{Stdout: stdout.String(), Stderr: stderr.String()}
	var exit *exec.ExitError
	switch {
	case ctx.Err() != nil:
		o.Code = tooLong
	case errors.As(err, &exit):
		o.Code = exit.ExitCode()
	case err != nil:
		return Outcome{}, fmt.Errorf("running %s: %w", p.volant, err)
	}
	return p.gather(o)
}

// same lists the differences in output that are ignored.
var same = []struct {
	find *lazyregexp.Pattern
	put  string
}{
	// What changes from run to run of one program.
	{lazyregexp.New(`(?m)^(ansible-playbook) \[core [^\]]*\]\n(?:  .*\n)+`), "$1 [core]\n"},
	{lazyregexp.New(`[^\s"'=]*/ansible-tmp-\d+\.\d+-\d+-\d+`), "TMP"},
	{lazyregexp.New(`ansible-local-\d+[0-9a-z_]+(/(?:tmp|\.)[0-9a-z_]{8})?`), "ansible-local"},
	{lazyregexp.New(`\d{4}-\d\d-\d\d[ T]\d\d:\d\d:\d\d(?:\.\d+)?`), "TIME"},
	{lazyregexp.New(`\b\d+:\d\d:\d\d\.\d{3,6}\b`), "DELTA"},
	{lazyregexp.New(`"elapsed": \d+`), "ELAPSED"},
	{lazyregexp.New(`(Paused for \d+\.\d)\d`), "$1"},
	{lazyregexp.New(`/nosuchdir/ansible\.[0-9a-z_]{8}`), "/nosuchdir/TMP"},
	{lazyregexp.New(`"(mtime|atime|ctime|inode|dev)": [\d.]+`), "$1"},
	{lazyregexp.New(`"version": "\d+"`), "VERSION"},              // of a file's inode
	{lazyregexp.New(`(Valid booleans include:)[ ',.\w]+`), "$1"}, // a Python set, in any order
	{lazyregexp.New(`(Config ')\w+(' for 'sequence' lookup plugin from 'Direct' has an invalid value: Invalid value provided for 'integer': ')[^']*'`), "$1OPTION$2"}, // the options are one, too
	{lazyregexp.New(`(?m)^(  play #\d+ .*TAGS: )\[[\w,]+\]$`), "$1SET"},                                                                                               // another
	// Departures that docs/reference/compatibility.md lists: plugins that are not there are named
	// before the run begins, and the two texts about values below.
	{lazyregexp.New(`(?m)^\[WARNING\]: No \w+ plugin named .* is installed; the task fails if it is reached\.\n(?:Origin: .*\n\n(?:.+\n)+\n?)?`), ""},
	{lazyregexp.New(`(?:ansible\.module_utils\._internal\._datatag\.)?_AnsibleTaggedStr\b`), "str"},
	{lazyregexp.New(`(?:ansible\.module_utils\._internal\._datatag\.)?_AnsibleTaggedInt\b`), "int"},
	{lazyregexp.New(`(?:ansible\.module_utils\._internal\._datatag\.)?_AnsibleTaggedFloat\b`), "float"},
	{lazyregexp.New(`(?:ansible\.module_utils\._internal\._datatag\.)?_AnsibleTaggedList\b|_AnsibleLazyTemplateList\b`), "list"},
	{lazyregexp.New(`(?:ansible\.module_utils\._internal\._datatag\.)?_AnsibleTaggedDict\b|_AnsibleLazyTemplateDict\b`), "dict"},
	{lazyregexp.New(`(was derived from value of type '\w+' at) (?:'[^']*'|\\?"[^"]*")`), "$1 PLACE"},
}

// suggestions matches the lines about misspelled names that Volant adds to standard error.
var suggestions = lazyregexp.New(`(?m)^(?:No task .*has the tag ".*"\.\n)?Did you mean ".*"\?\n`)

// gather adds the written files to an outcome, and removes the path of the working directory.
func (p *Programs) gather(o Outcome) (Outcome, error) {
	files, err := written(p.Dir())
	o.Files = map[string]string{}
	for name, text := range files {
		o.Files[name] = strings.ReplaceAll(text, p.work, "/WORK")
	}
	o.Stdout, o.Stderr = strings.ReplaceAll(o.Stdout, p.work, "/WORK"), strings.ReplaceAll(o.Stderr, p.work, "/WORK")
	return o, err
}

// Settled is an outcome without what changes from run to run.
func (o Outcome) Settled() Outcome {
	o.Stderr = suggestions.ReplaceAllString(o.Stderr, "")
	for _, c := range same {
		o.Stdout, o.Stderr = c.find.ReplaceAllString(o.Stdout, c.put), c.find.ReplaceAllString(o.Stderr, c.put)
	}
	return o
}

// Both runs a project with both programs.
func (p *Programs) Both(ctx context.Context, project *Project) (ref, ours Outcome, err error) {
	if ref, err = p.Reference(project); err != nil {
		return ref, ours, err
	}
	if ours, err = p.Volant(ctx, project); err != nil {
		return ref, ours, err
	}
	switch {
	case endedMidTask(ref, ours):
		ours.Stdout = ref.Stdout
	case strings.Contains(ref.Stdout+ref.Stderr, "maximum recursion depth exceeded"):
		ref, ours = ref.outline(), ours.outline()
	case ref.Code == crashed && ours.Code != 0:
		ours.Code, ours.Stderr = ref.Code, ref.Stderr
	}
	return ref, ours, err
}

// crashed is ansible-core's exit code after an unexpected error, for which it prints a traceback.
// Volant exits as after any other error.
const crashed = 250

// endedMidTask reports whether ansible-core ended in the middle of a task. The number of results that
// it still shows for other hosts is then random.
func endedMidTask(ref, ours Outcome) bool {
	return ref.Code == ours.Code && strings.Contains(ref.Stdout, "\nTASK [") && !strings.Contains(ref.Stdout, "\nPLAY RECAP ") &&
		strings.HasPrefix(ours.Stdout, ref.Stdout)
}

// outline returns an outcome without messages: only which hosts did what. For a recursive template,
// ansible-core's output depends on its stack size; see docs/reference/compatibility.md.
func (o Outcome) outline() Outcome {
	var b strings.Builder
	for line := range strings.Lines(o.Stdout) {
		if m := result.FindString(line); m != "" {
			b.WriteString(m + "\n")
		}
	}
	o.Stdout, o.Stderr = b.String(), ""
	return o
}

var result = lazyregexp.New(`^(?:PLAY|TASK|RUNNING HANDLER|included:|(?:ok|changed|skipping|failed|fatal|unreachable): \[[^\]]*\]|\.\.\.ignoring|\S+ +: ok=.*)`)

// Equal tells whether two outcomes are the same.
func (o Outcome) Equal(other Outcome) bool {
	return o.Code == other.Code && o.Stdout == other.Stdout && o.Stderr == other.Stderr && maps.Equal(o.Files, other.Files)
}

// String is an outcome as text, to be compared line by line.
func (o Outcome) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "exit code %d\n--- stdout\n%s--- stderr\n%s", o.Code, o.Stdout, o.Stderr)
	for _, name := range slices.Sorted(maps.Keys(o.Files)) {
		fmt.Fprintf(&b, "--- %s\n%s\n", name, o.Files[name])
	}
	return b.String()
}
