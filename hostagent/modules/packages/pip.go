package packages

import (
	"context"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"volant/controller/project/compat"
	"volant/hostagent/modules/native"
	"volant/internal/argspec"
	"volant/internal/lazyregexp"
	"volant/internal/py"
	"volant/internal/py/shlex"
	"volant/internal/py/value"
)

type pipArgs struct {
	State        string   `arg:"state,default=present,choices=present|absent|latest|forcereinstall"`
	Name         []string `arg:"name"`
	Version      *string  `arg:"version"`
	Requirements *string  `arg:"requirements"`
	Virtualenv   *string  `arg:"virtualenv,type=path"`
	SitePackages bool     `arg:"virtualenv_site_packages,default=no"`
	Command      string   `arg:"virtualenv_command,type=path,default=virtualenv"`
	VenvPython   *string  `arg:"virtualenv_python"`
	ExtraArgs    *string  `arg:"extra_args"`
	Editable     bool     `arg:"editable,default=no"`
	Chdir        *string  `arg:"chdir,type=path"`
	Executable   *string  `arg:"executable,type=path"`
	Umask        *string  `arg:"umask"`
	BreakSystem  bool     `arg:"break_system_packages,default=no"`
}

// PipModule is the pip module.
var PipModule = native.Select(compat.PipEditableEach, native.Define(runPip, pipRules),
	native.Define(runPip, pipRules, native.Exclusive("editable", "requirements")))

// pipRules adds the rules between the options of pip.
func pipRules(s *argspec.Spec) {
	s.RequiredOneOf = [][]string{{"name", "requirements"}}
	s.MutuallyExclusive = [][]string{{"name", "requirements"}, {"executable", "virtualenv"}}
}

// pipStates are the arguments of pip for each state.
var pipStates = map[string][]string{
	"present": {"install"}, "absent": {"uninstall", "-y"}, "latest": {"install", "-U"}, "forcereinstall": {"install", "-U", "--force-reinstall"},
}

// pipTask is one run of the pip module: pip does it, as for the Python module.
type pipTask struct {
	*native.Call
	ctx      context.Context
	a        *pipArgs
	dir      string   // where pip runs
	venv     string   // empty: none
	pip      []string // how pip is run
	packages []*pipPackage
}

var plainUmask = lazyregexp.New(`^[0-7]{1,4}$`)

// runPip is the pip module where pip, and the virtual environment, are there.
func runPip(ctx context.Context, c *native.Call, a *pipArgs) (native.Result, error) {
	if a.Editable && c.Has(compat.PipEditableEach) {
		return nil, native.HandBack("editable packages")
	}
	p := &pipTask{Call: c, ctx: ctx, a: a}
	own, err := inspectPython(ctx, c, c.Python)
	if err != nil {
		return nil, err
	}
	if own.packaging == "" {
		return nil, native.HandBack("the interpreter has no packaging library")
	}
	if u := native.Deref(a.Umask); u != "" {
		if !plainUmask.MatchString(u) {
			return nil, native.HandBack("unsupported umask")
		}
		n, _ := strconv.ParseInt(u, 8, 32)
		c.Umask = int(n)
	}
	if a.State == "latest" && a.Version != nil {
		return nil, native.Fail("version is incompatible with state=latest")
	}
	if a.Chdir != nil && (!strings.HasPrefix(*a.Chdir, "/") || !native.IsDir(*a.Chdir)) {
		return nil, native.HandBack("unsupported working directory")
	}
	if p.dir = native.Deref(a.Chdir); a.Chdir == nil {
		p.dir = c.TempDir()
	}
	if v := native.Deref(a.Virtualenv); v != "" {
		if p.venv = py.Join(native.Deref(a.Chdir), v); !strings.HasPrefix(p.venv, "/") {
			return nil, native.HandBack("the virtual environment path is relative")
		}
		if c.Has(compat.PipNormalizesVirtualenv) {
			if strings.HasPrefix(p.venv, "//") { // Python keeps two leading slashes
				return nil, native.HandBack("unsupported virtual environment")
			}
			p.venv = filepath.Clean(p.venv)
		}
		if !native.Exists(p.venv + "/bin/activate") {
			if c.Check {
				return value.DictOf("changed", true), nil
			}
			return nil, native.HandBack("the virtual environment does not exist yet")
		}
	}
	if err := p.find(own); err != nil {
		return nil, err
	}
	if len(a.Name) > 0 {
		if err := p.want(); err != nil {
			return nil, err
		}
	}
	return p.act()
}

// find decides which pip is run.
func (p *pipTask) find(own *pythonInstall) error {
	executable := native.Deref(p.a.Executable)
	switch {
	case p.venv != "":
		for _, n := range []string{"pip3", "pip"} {
			file := py.Join(p.venv, "bin/"+n)
			var st syscall.Stat_t
			if syscall.Stat(file, &st) == nil && st.Mode&0o111 != 0 {
				p.pip = []string{file}
				return nil
			}
		}
		return native.HandBack("pip was not found in the virtual environment")
	case p.a.Executable == nil && own.pip != "":
		p.pip = []string{own.executable, "-m", "pip"}
		return nil
	case strings.HasPrefix(executable, "/"):
		p.pip = []string{executable}
		return nil
	case p.a.Executable == nil:
		executable = "pip3"
	}
	file, ok := p.BinPath(executable)
	if !ok || executable == "" {
		return native.HandBack("pip was not found")
	}
	p.pip = []string{file}
	return nil
}

// want reads the names.
func (p *pipTask) want() error {
	for _, n := range pipNames(p.a.Name) {
		q, err := parsePip(n)
		if err != nil {
			return err
		}
		p.packages = append(p.packages, q)
	}
	if p.a.Version == nil {
		return nil
	}
	first := p.packages[0]
	switch version := strings.TrimLeftFunc(*p.a.Version, py.IsSpace); {
	case len(p.packages) > 1:
		return native.Fail("'version' argument is ambiguous when installing multiple package distributions. " +
			"Please specify version restrictions next to each package in 'name' argument.")
	case len(first.specs) > 0:
		return native.Fail("The 'version' argument conflicts with any version specifier provided along with a package name. " +
			"Please keep the version specifier, but remove the 'version' argument.")
	case *p.a.Version == "":
		return nil
	case version == "" || first.name == "":
		return native.HandBack("version is set for something other than a plain package")
	default:
		separator := " "
		if version[0] >= '0' && version[0] <= '9' {
			separator = "=="
		}
		q, err := parsePip(first.text + separator + version)
		if err != nil {
			return err
		}
		p.packages[0] = q
		return nil
	}
}

func (p *pipTask) act() (native.Result, error) {
	a := p.a
	extra := native.Deref(a.ExtraArgs)
	if a.Editable {
		var words []string
		if extra != "" {
			words = strings.Split(extra, " ")
		}
		if !slices.Contains(words, "-e") {
			extra = strings.Join(append(words, "-e"), " ")
		}
	}
	cmd := append(slices.Clone(p.pip), pipStates[a.State]...)
	if extra != "" {
		words, err := shlex.Split(extra)
		if err != nil {
			return nil, native.HandBack("extra_args cannot be split")
		}
		cmd = append(cmd, words...)
	}
	requirements := native.Deref(a.Requirements)
	switch {
	case len(p.packages) > 0:
		for _, q := range p.packages {
			cmd = append(cmd, q.text)
		}
	case requirements != "":
		cmd = append(cmd, "-r", requirements)
	default:
		p.Warn("No valid name or requirements file found.")
		return value.DictOf("changed", false), nil
	}
	if p.Check {
		return p.checked(extra != "" || requirements != "" || a.State == "latest")
	}
	changed, err := p.watch()
	if err != nil {
		return nil, err
	}
	var env []string
	if p.venv != "" {
		env = []string{"PATH=" + strings.TrimSuffix(py.Join(p.venv, "bin")+":"+p.Getenv("PATH"), ":")}
	}
	r, err := p.start(cmd, env)
	if err != nil {
		return nil, err
	}
	out, text := string(r.Stdout), string(r.Stderr)
	wasAbsent := r.RC == 1 && a.State == "absent" && (strings.Contains(out, "not installed") || strings.Contains(text, "not installed"))
	if r.RC != 0 && !wasAbsent {
		return nil, p.failed(cmd, out, text)
	}
	did := strings.Contains(out, "Successfully installed")
	switch {
	case a.State == "absent":
		did = strings.Contains(out, "Successfully uninstalled")
	case changed != nil:
		if did, err = changed(); err != nil {
			return nil, err
		}
	}
	return value.DictOf("changed", did, "cmd", native.StringList(cmd), "name", p.Params.Lookup("name"), "version", p.Params.Lookup("version"), "state", a.State,
		"requirements", p.Params.Lookup("requirements"), "virtualenv", venvShown(p.venv, a), "stdout", out, "stderr", text), nil
}

// venvShown is the virtual environment as results show it.
func venvShown(venv string, a *pipArgs) any {
	if venv == "" && a.Virtualenv == nil {
		return nil
	}
	return venv
}

// start runs pip as the module does.
func (p *pipTask) start(cmd, env []string) (*native.Ran, error) {
	if p.a.BreakSystem {
		env = append(env, "PIP_BREAK_SYSTEM_PACKAGES=1")
	}
	argv := make([]string, len(cmd))
	for i, w := range cmd {
		argv[i] = p.ArgEnv().ExpandPath(w)
	}
	r, err := p.Run(p.ctx, &native.Command{Argv: argv, Dir: p.dir, Env: env})
	if err != nil {
		return nil, native.CommandFailed(err, cmd)
	}
	return r, nil
}

// failed is how the module tells that pip failed.
func (p *pipTask) failed(cmd []string, out, text string) error {
	msg := ""
	if out != "" {
		msg = "stdout: " + out
	}
	if text != "" {
		msg += "\n:stderr: " + text
	}
	return native.Fail(msg, "cmd", native.StringList(cmd))
}

// list asks pip what is installed, in the module's two ways.
func (p *pipTask) list() (cmd []string, out, text string, err error) {
	l := p.Parsable(p.ctx)
	cmd = append(slices.Clone(p.pip), "list", "--format=freeze")
	r, err := p.start(cmd, []string{"LANG=" + l, "LC_ALL=" + l, "LC_MESSAGES=" + l})
	if err == nil && r.RC != 0 {
		cmd = append(slices.Clone(p.pip), "freeze")
		if r, err = p.start(cmd, nil); err == nil && r.RC != 0 {
			err = p.failed(cmd, string(r.Stdout), string(r.Stderr))
		}
	}
	if err != nil {
		return nil, "", "", err
	}
	return cmd, string(r.Stdout), string(r.Stderr), nil
}

// checked tells what would be done.
func (p *pipTask) checked(sure bool) (native.Result, error) {
	if sure || len(p.packages) == 0 {
		return value.DictOf("changed", true), nil
	}
	if p.Has(compat.PipEditableEach) && slices.ContainsFunc(p.packages, func(q *pipPackage) bool { return q.name == "" }) {
		return nil, native.HandBack("pip must resolve a path or URL")
	}
	cmd, out, text, err := p.list()
	if err != nil {
		return nil, err
	}
	if cmd[len(cmd)-1] == "freeze" {
		return nil, native.HandBack("pip is too old to list packages")
	}
	changed := false
	for _, q := range p.packages {
		present := false
		for line := range strings.Lines(out) {
			name, version, ok := strings.Cut(strings.TrimSuffix(line, "\n"), "==")
			if !ok || q.name == "" || canonicalPip(name) != q.name || strings.HasPrefix(line, "You ") {
				continue
			}
			takes, ok := q.takes(version)
			if !ok {
				return nil, native.HandBack("a version is not purely numeric")
			}
			present = present || takes
		}
		if p.a.State == "present" && !present || p.a.State == "absent" && present {
			changed = true
			break
		}
	}
	return value.DictOf("changed", changed, "cmd", strings.Join(cmd, " "), "stdout", out, "stderr", text), nil
}

// watch notes what is installed before pip runs, where the module compares
// that with what is installed afterwards; changed is nil where it does not.
func (p *pipTask) watch() (changed func() (bool, error), err error) {
	vcs := slices.ContainsFunc(p.a.Name, pipVCS.MatchString)
	if native.Deref(p.a.Requirements) == "" && !vcs || p.a.State == "absent" {
		return nil, nil
	}
	_, before, _, err := p.list()
	return func() (bool, error) {
		_, after, _, err := p.list()
		return before != after, err
	}, err
}
