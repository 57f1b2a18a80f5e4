package modules

import (
	cmp2 "cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"sort"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"volant/controller/project/compat"
	"volant/hostagent/modules/native"
	"volant/hostagent/modules/sandbox"
	"volant/hostagent/python"
	"volant/hostagent/python/coretest"
	"volant/hostagent/undo/resource"
	"volant/internal/py/value"
)

// diffCase is one argument set that native and Python module must agree on.
type diffCase struct {
	name  string
	args  *value.Dict // texts may hold D, the case's directory
	setup func(t *testing.T, dir string)
	// handBack says that the native leaves the case to Python: one that does
	// not, or does unasked, fails.
	handBack bool
	// handBackCheck says so of check mode only.
	handBackCheck bool
	// replayed says that the native sends a request and leaves the response to Python.
	replayed bool
	// either allows both paths. The case is skipped if the native hands back every run.
	either bool
	once   bool // no second run: it would not be comparable
	// checkChanges says that the Python module changes something in check mode:
	// what it then says is not what ours does.
	checkChanges bool
}

// differ runs cases through both paths.
type differ struct {
	core    coretest.Core
	version string // of core
	py      *pythonSide
	laidOut map[string]layout // by module
	python  string
	dir     string
	env     []string
	box     *sandbox.Sandbox // cases change the machine; nil: only their directory
	// volatile replaces what of a result no two runs have in common.
	volatile func(string) string
	// noDiff runs the modules without --diff.
	noDiff bool
	// newProcess runs the Python module without a warm server.
	newProcess bool
	// gitState leaves git's own files out of the state but HEAD and refs.
	gitState bool
	// unordered is for what a program of the host lists in another order each time.
	unordered bool
	specialFS *value.List                                               // selinux_special_filesystems; nil: the default
	describe  func(resource.Change)                                     // of the native that runs next
	acted     bool                                                      // the native that ran last may have changed something
	replay    *python.Replay                                            // that the native that ran last left
	requests  func() any                                                // returns what servers received since the last call; may be nil
	source    func(t testing.TB, dir, module string) (file, fqn string) // of the Python module; nil: the core's
}

func newDiffer(t *testing.T) *differ {
	core := coretest.Find(t)
	d := &differ{core: core, version: core.Version(t), py: newPythonSide(t, core), laidOut: map[string]layout{}, dir: filepath.Join(t.TempDir(), "work")}
	d.env = append(os.Environ(), "LANG=C.UTF-8")
	return d
}

// has reports whether the Python modules that are compared have the switch.
func (d *differ) has(s compat.Switch) bool { return compat.Of(d.version).Has(s) }

// systemPython returns the system's interpreter. It skips the test unless the Debian package
// python3-NAME is installed for each name.
func systemPython(t *testing.T, names ...string) string {
	t.Helper()
	const python = "/usr/bin/python3"
	if !native.Exists(python) {
		t.Skip("needs " + python)
	}
	for _, name := range names {
		if !native.Exists("/usr/lib/python3/dist-packages/" + name) {
			t.Skip("needs python3-" + name)
		}
	}
	return python
}

// place puts the case's directory in for D/ in arguments.
func place(v any, dir string) any {
	switch v := v.(type) {
	case string:
		return strings.ReplaceAll(v, "@D", dir)
	case *value.Dict:
		out := value.NewDict(v.Len())
		for k, e := range v.All() {
			out.Set(k, place(e, dir))
		}
		return out
	case *value.List:
		out := value.ListOf()
		for _, e := range v.Items {
			out.Items = append(out.Items, place(e, dir))
		}
		return out
	}
	return v
}

// run runs one module once and returns its result.
func (d *differ) run(t *testing.T, inGo bool, module string, args *value.Dict, check bool) (res *value.Dict) {
	t.Helper()
	if d.requests != nil {
		defer func() { res.Set("requests", d.requests()) }()
	}
	var replay *python.Replay
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	tmp := t.TempDir()
	if inGo {
		env := d.environment(module, check, tmp)
		env.Describe = d.describe
		res, err := Lookup(module)(ctx, env, args)
		if h, ok := errors.AsType[*native.HandBackError](err); ok {
			replay = h.Replay
		}
		if d.acted, d.replay = env.Acted, replay; err == nil {
			return res
		} else if replay == nil {
			return value.DictOf("error", err)
		}
	}
	l := d.layOut(t, module)
	full := args.Clone()
	for k, v := range value.DictOf("_ansible_check_mode", check, "_ansible_diff", !d.noDiff, "_ansible_module_name", module,
		"_ansible_version", d.version, "_ansible_shell_executable", "/bin/sh", "_ansible_tmpdir", tmp, "_ansible_no_log", true,
		"_ansible_remote_tmp", tmp, "_ansible_verbosity", int64(0)).All() {
		full.Set(k, v)
	}
	if d.specialFS != nil {
		full.Set("_ansible_selinux_special_fs", d.specialFS)
	}
	if d.has(compat.ModulesOmitInvocation) {
		full.Set("_ansible_inject_invocation", true)
	}
	out, err := d.py.pool.Run(ctx, &python.Request{
		Name: module, FQN: l.fqn, File: l.file, Style: python.StylePython, Args: full, Interpreter: cmp2.Or(d.python, d.core.Python),
		BaseDir: d.py.base, BaseHash: "x", ExtraDir: l.dir, Environ: d.env, Cwd: d.dir, Umask: 0o22, TempDir: tmp, Replay: replay, NewProcess: d.newProcess,
	}, nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	res = python.Parse(out, d.core.Python)
	if !res.Bool("_ansible_parsed") {
		t.Logf("python said: %s", out.Stderr)
	}
	res.Delete("_ansible_parsed")
	dropDefaults(res.Lookup("exception"))
	return res
}

// dropDefaults removes a flag from an exception where it has the value that its absence stands for.
func dropDefaults(v any) {
	if d, ok := v.(*value.Dict); ok {
		if d.Lookup("redact_source_context") == false {
			d.Delete("redact_source_context")
		}
		for _, e := range d.All() {
			dropDefaults(e)
		}
	}
}

func (d *differ) environment(module string, check bool, tmp string) *native.Env {
	// NoPython has the native module report invalid arguments, so that its messages are compared.
	return &native.Env{NoPython: true, Name: module, Check: check, Diff: !d.noDiff, Version: d.version, Invocation: true, Environ: d.env, Cwd: d.dir, Umask: 0o22, Tmpdir: given(tmp), SpecialFS: d.specialFS, Python: cmp2.Or(d.python, d.core.Python)}
}

// ahead runs the module in read mode, which must leave everything as it is. compare then
// takes what the module gives when it runs: what was read ahead has to be that, and the
// module must not have changed anything.
func (d *differ) ahead(t *testing.T, what, module string, args *value.Dict, check bool, before []string) (compare func(res *value.Dict)) {
	t.Helper()
	if !ReadsAhead(module) {
		return func(*value.Dict) {}
	}
	early, refused := readAhead(t, d.environment(module, check, t.TempDir()), module, args)
	if diff := cmp.Diff(before, d.state(t)); diff != "" {
		t.Errorf("%s: reading ahead changed something: %s", what, diff)
	}
	return func(res *value.Dict) {
		t.Helper()
		err, _ := res.Lookup("error").(error)
		switch {
		case refused && err == nil && !d.acted && !res.Bool("skipped"):
			t.Errorf("%s: refused ahead, and changed nothing then: %s", what, value.Repr(res))
		case refused:
		case err != nil:
			t.Errorf("%s: answered ahead, and ends with %v then", what, err)
		case d.acted:
			t.Errorf("%s: answered ahead, and changed something then: %s", what, value.Repr(res))
		default:
			if diff := cmp.Diff(d.lines(res), d.lines(early)); diff != "" {
				t.Errorf("%s: result (-run +ahead): %s", what, diff)
			}
		}
	}
}

var volatileText = regexp.MustCompile(`\.\d+\.\d{4}-\d\d-\d\d@\d\d:\d\d:\d\d~`)

// settle replaces what no two runs have in common.
func settle(v any) any {
	switch v := v.(type) {
	case *value.Dict:
		out := value.NewDict(v.Len())
		for k, e := range v.All() {
			switch k {
			case "start", "end", "delta", "inode", "atime", "mtime", "ctime", "version", "elapsed":
				if e != nil {
					e = fmt.Sprintf("some %T", e)
				}
			}
			out.Set(k, settle(e))
		}
		return out
	case *value.List:
		out := value.ListOf()
		for _, e := range v.Items {
			out.Items = append(out.Items, settle(e))
		}
		return out
	case string:
		return volatileText.ReplaceAllString(v, ".PID.TIME~")
	}
	return v
}

// flat gives a result as sorted lines, for a readable difference.
func flat(v any) []string {
	var out []string
	var walk func(path string, v any)
	walk = func(path string, v any) {
		switch v := v.(type) {
		case *value.Dict:
			if v.Len() == 0 {
				out = append(out, path+" = {}")
			}
			for k, e := range v.All() {
				walk(path+"."+value.Str(k), e)
			}
		case *value.List:
			if len(v.Items) == 0 {
				out = append(out, path+" = []")
			}
			for i, e := range v.Items {
				walk(fmt.Sprintf("%s[%d]", path, i), e)
			}
		default:
			out = append(out, path+" = "+value.Repr(v))
		}
	}
	walk("", settle(v))
	sort.Strings(out)
	return out
}

// order is the order of the keys in the dicts of a result, which shows where a
// loop's item is one. Those of the result itself are sorted wherever shown.
func order(result *value.Dict) []string {
	var out []string
	var walk func(path string, v any)
	walk = func(path string, v any) {
		switch v := v.(type) {
		case *value.Dict:
			if path != "" {
				out = append(out, path+": "+value.Str(value.ListOf(v.Keys()...)))
			}
			for k, e := range v.All() {
				walk(path+"."+value.Str(k), e)
			}
		case *value.List:
			for i, e := range v.Items {
				walk(fmt.Sprintf("%s[%d]", path, i), e)
			}
		}
	}
	for k, v := range result.All() {
		if k != any("invocation") {
			walk(value.Str(k), v)
		}
	}
	sort.Strings(out)
	return out
}

// snapshot is the state of the tree: one line a file.
func snapshot(t *testing.T, dir string) []string {
	t.Helper()
	var out []string
	inodes := map[uint64]string{}
	err := filepath.WalkDir(dir, func(path string, e os.DirEntry, err error) error {
		if err != nil {
			return err
		}
		var st syscall.Stat_t
		if err := syscall.Lstat(path, &st); err != nil {
			return err
		}
		rel := strings.TrimPrefix(path, dir)
		line := fmt.Sprintf("%s %o %d:%d", volatileText.ReplaceAllString(rel, ".PID.TIME~"), st.Mode, st.Uid, st.Gid) + labelOf(path)
		switch st.Mode & syscall.S_IFMT {
		case syscall.S_IFREG:
			b, err := os.ReadFile(path)
			if os.IsPermission(err) { // without root, of a mode that keeps the owner out
				must(t, syscall.Chmod(path, 0o400))
				b, err = os.ReadFile(path)
				must(t, syscall.Chmod(path, st.Mode&0o7777))
			}
			if err != nil {
				return err
			}
			line += " " + value.Repr(string(b))
			if st.Nlink > 1 {
				if first, ok := inodes[st.Ino]; ok {
					line += " same as " + first
				} else {
					inodes[st.Ino] = rel
				}
			}
			if age := time.Since(time.Unix(st.Mtim.Sec, 0)); age > time.Hour {
				line += " of " + time.Unix(st.Mtim.Sec, st.Mtim.Nsec).UTC().Format(time.RFC3339)
			}
		case syscall.S_IFLNK:
			to, _ := os.Readlink(path)
			line += " -> " + to
		}
		out = append(out, line)
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return out
}

// state is what the cases of d may change.
func (d *differ) state(t *testing.T) []string {
	t.Helper()
	out := snapshot(t, d.dir)
	if d.gitState {
		out = slices.DeleteFunc(out, func(l string) bool { return gitOwn.MatchString(l) })
	}
	if d.box != nil {
		out = append(out, sandboxState(d.box, t)...)
	}
	if d.volatile != nil {
		for i := range out {
			out[i] = d.volatile(out[i])
		}
	}
	return out
}

var gitOwn = regexp.MustCompile(`^/[a-z0-9]+/\.git/(.*/)?(index|FETCH_HEAD|ORIG_HEAD|logs|objects|packed-refs)`)

func (d *differ) lines(v any) []string {
	out := flat(v)
	if d.volatile != nil {
		for i := range out {
			out[i] = d.volatile(out[i])
		}
		sort.Strings(out)
	}
	return out
}

var phases = [3]string{"check mode", "first run", "second run"}

func (d *differ) test(t *testing.T, module string, cases []diffCase) {
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			r := &caseRun{differ: d, diffCase: &c, module: module, args: place(c.args, d.dir).(*value.Dict)}
			r.both(t)
			if r.either && r.native.results == [3]*value.Dict{} {
				t.Skip("random arguments that the native module hands back to Python")
			}
			for i, what := range phases {
				n, p := r.native.results[i], r.python.results[i]
				if n == nil || i == 0 && c.checkChanges {
					continue
				}
				if err, _ := n.Lookup("error").(error); err != nil {
					t.Errorf("%s: %v", what, err)
					continue
				}
				if diff := cmp.Diff(d.lines(p), d.lines(n)); diff != "" {
					t.Errorf("%s: result (-python +native): %s", what, diff)
				}
				if diff := cmp.Diff(order(p), order(n)); diff != "" && !d.unordered {
					t.Errorf("%s: order of keys (-python +native): %s", what, diff)
				}
				if diff := cmp.Diff(r.python.states[i], r.native.states[i]); i > 0 && diff != "" {
					t.Errorf("%s: state (-python +native): %s", what, diff)
				}
			}
		})
	}
}

// Setups for cases.

func all(steps ...func(*testing.T, string)) func(*testing.T, string) {
	return func(t *testing.T, dir string) {
		for _, s := range steps {
			s(t, dir)
		}
	}
}

// cached runs a setup once, and afterwards copies what it left in the case's directory.
func cached(t *testing.T, setup func(*testing.T, string)) func(*testing.T, string) {
	kept := filepath.Join(t.TempDir(), "kept")
	return func(t *testing.T, dir string) {
		if native.Exists(kept) {
			sandbox.Shell("exec cp -a "+kept+"/. .")(t, dir)
			return
		}
		setup(t, dir)
		sandbox.Shell("exec cp -a . "+kept)(t, dir)
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func mkfile(name, content string, mode os.FileMode) func(*testing.T, string) {
	return func(t *testing.T, dir string) {
		must(t, os.WriteFile(filepath.Join(dir, name), []byte(content), mode))
		must(t, os.Chmod(filepath.Join(dir, name), mode))
	}
}

func mkdir(name string, mode os.FileMode) func(*testing.T, string) {
	return func(t *testing.T, dir string) {
		must(t, os.MkdirAll(filepath.Join(dir, name), mode))
		must(t, os.Chmod(filepath.Join(dir, name), mode))
	}
}

func symlink(name, to string) func(*testing.T, string) {
	return func(t *testing.T, dir string) { must(t, os.Symlink(to, filepath.Join(dir, name))) }
}

func hardlink(name, to string) func(*testing.T, string) {
	return func(t *testing.T, dir string) {
		must(t, os.Link(filepath.Join(dir, to), filepath.Join(dir, name)))
	}
}

func chown(name string, uid, gid int) func(*testing.T, string) {
	return func(t *testing.T, dir string) {
		if os.Getuid() != 0 {
			t.Skip("changing a file's owner needs root")
		}
		must(t, os.Lchown(filepath.Join(dir, name), uid, gid))
	}
}

func chtimes(name string, sec int64) func(*testing.T, string) {
	return func(t *testing.T, dir string) {
		must(t, os.Chtimes(filepath.Join(dir, name), time.Unix(sec, 0), time.Unix(sec, 0)))
	}
}

// given is a staging directory that is a known one.
func given(dir string) func() string { return func() string { return dir } }
