package packages

import (
	"cmp"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"volant/hostagent/hostenv"
	"volant/hostagent/modules/native"
	"volant/internal/lazyregexp"
	"volant/internal/py"
)

// harmlessPipOptions neither choose the packages that pip wants nor where it looks for installed ones.
var harmlessPipOptions = []string{
	"break-system-packages", "cache-dir", "cert", "client-cert", "default-timeout", "disable-pip-version-check", "extra-index-url",
	"index", "index-url", "no-cache-dir", "no-color", "no-index", "no-input", "no-python-version-warning", "no-warn-script-location",
	"prefer-binary", "progress-bar", "proxy", "retries", "root-user-action", "timeout", "trusted-host",
}

// harmlessPythonVariables do not change what an interpreter imports.
var harmlessPythonVariables = []string{"PYTHONDONTWRITEBYTECODE", "PYTHONIOENCODING", "PYTHONUNBUFFERED", "PYTHONUTF8"}

var (
	// pipSimpleLine is a line of requirements that names a package of an index, or has only hashes or a comment.
	pipSimpleLine = lazyregexp.New(`^\s*([A-Za-z0-9][\w.-]*\s*(\[[\w., -]*\])?\s*([<>=!~][\w.*+!<>=~, ]*)?(;[\w\s.'"<>=!~()]*)?)?(\s*--hash=\w+:\w+)*\s*(\\|#.*)?$`)
	// pipArchive is a requirement that pip takes for a file.
	pipArchive = lazyregexp.New(`(?i)^\s*[\w.-]+\.(whl|zip|tar|tgz|tbz|txz|tlz)\b`)
	// pipLauncher is the script that installers write for pip, after its first line.
	pipLauncher = lazyregexp.New(`^(#.*\n|import (re|sys)\n|\n)*from pip\._internal[\w.]* import main\n+if __name__ == .__main__.:\n` +
		`( +(if sys\.argv\[0\]\.endswith\([^()]*\):|sys\.argv\[0\] = .*)\n)* +sys\.exit\(main\(\)\)\n*$`)
	// harmlessPth are the startup files of setuptools and virtualenv, which add no directory of packages.
	harmlessPth = lazyregexp.New(`^(distutils-precedence|_virtualenv|.*-nspkg)\.pth$`)
)

// debianSiteCustomize is the code of Debian's and Ubuntu's sitecustomize.py, without white space.
const debianSiteCustomize = "try:importapport_python_hookexceptImportError:passelse:apport_python_hook.install()"

// configuration returns the files that decide, with the environment and the installed packages,
// what pip does. It returns nil unless everything in them is understood.
func (p *pipTask) configuration() []string {
	if p.NoFastPaths || len(p.path) == 0 || !p.plainVariables() || !p.plainProgram() || !p.plainStartup() {
		return nil
	}
	home := p.Getenv("HOME")
	dirs := append(filepath.SplitList(cmp.Or(p.Getenv("XDG_CONFIG_DIRS"), "/etc/xdg")), cmp.Or(p.Getenv("XDG_CONFIG_HOME"), home+"/.config"))
	files := []string{"/etc/pip.conf", home + "/.pip/pip.conf", p.python + "/pip.conf"}
	for _, dir := range dirs {
		files = append(files, dir+"/pip/pip.conf")
	}
	if own := p.Getenv("PIP_CONFIG_FILE"); own != "" && own != os.DevNull {
		files = append(files, own)
	}
	for _, f := range files {
		if home == "" || !filepath.IsAbs(f) || native.Exists(f) && !p.allLines(f, harmlessPipSetting) {
			return nil
		}
	}
	if list := native.Deref(p.a.Requirements); list != "" {
		easy := func(line string) bool { return pipSimpleLine.MatchString(line) && !pipArchive.MatchString(line) }
		if strings.ContainsAny(list, "~$:") || !p.allLines(py.Join(p.dir, list), easy) {
			return nil
		}
		files = append(files, py.Join(p.dir, list))
	}
	return append(files, p.pip[0], p.python+"/pyvenv.cfg")
}

// allLines reports whether a regular file can be read and has only lines that ok accepts.
func (p *pipTask) allLines(path string, ok func(line string) bool) bool {
	if !native.IsFile(path) {
		return false
	}
	b, err := p.ReadEdited(path)
	return err == nil && !slices.ContainsFunc(py.SplitLines(string(b), false), func(line string) bool { return !ok(line) })
}

func harmlessPipOption(name string) bool {
	return slices.Contains(harmlessPipOptions, strings.ReplaceAll(strings.ToLower(name), "_", "-"))
}

// harmlessPipSetting accepts a line of pip.conf.
func harmlessPipSetting(line string) bool {
	line = strings.TrimSpace(line)
	i := strings.IndexAny(line, "=:")
	if i < 0 || line[0] == '#' || line[0] == ';' { // a section, a further line of a value, or a comment
		return true
	}
	name := strings.TrimSpace(line[:i])
	return name == "http" || name == "https" || harmlessPipOption(name)
}

func (p *pipTask) plainVariables() bool {
	for _, kv := range p.Environ {
		name, _, _ := strings.Cut(kv, "=")
		option, own := strings.CutPrefix(name, "PIP_")
		if own && option != "CONFIG_FILE" && !harmlessPipOption(option) || name == "LD_PRELOAD" ||
			strings.HasPrefix(name, "PYTHON") && !slices.Contains(harmlessPythonVariables, name) {
			return false
		}
	}
	return true
}

// plainProgram reports whether the command is pip itself, run by the interpreter that p.path is of.
func (p *pipTask) plainProgram() bool {
	if p.venv == "" { // with -m, Python looks in the working directory first
		return hostenv.Compiled(p.pip[0]) && !native.Exists(p.dir+"/pip") && !native.Exists(p.dir+"/pip.py")
	}
	b, err := p.ReadEdited(p.pip[0])
	first, rest, _ := strings.Cut(string(b), "\n")
	python, script := strings.CutPrefix(first, "#!")
	bin := filepath.Join(p.venv, "bin")
	return err == nil && script && pipLauncher.MatchString(rest) && filepath.Dir(python) == bin &&
		hostenv.Compiled(python) && hostenv.Compiled(bin+"/python")
}

// plainStartup reports whether the interpreter runs no unknown code at startup and has no editable installs.
func (p *pipTask) plainStartup() bool {
	for _, dir := range p.path {
		entries, _ := os.ReadDir(dir) // it need not exist
		for _, e := range entries {
			name := e.Name()
			switch base, _, _ := strings.Cut(name, "."); {
			case base == "sitecustomize" || base == "usercustomize":
				code := ""
				read := p.allLines(dir+"/"+name, func(line string) bool {
					line, _, _ = strings.Cut(line, "#")
					code += strings.Join(strings.Fields(line), "")
					return true
				})
				if !read || code != "" && code != debianSiteCustomize {
					return false
				}
			case strings.HasSuffix(name, ".pth") && !harmlessPth.MatchString(name), strings.HasSuffix(name, ".egg-link"), strings.HasSuffix(name, ".egg"):
				return false
			}
		}
	}
	return true
}
