package pyshim

import (
	"cmp"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"volant/internal/fileid"
	"volant/internal/lazyregexp"
)

var (
	// pyenvVariable matches the variables that pyenv and its shell read or change.
	pyenvVariable = lazyregexp.New(`^(?:_?PYENV_|BASH|LD_|(?:PATH|HOME|PWD|OLDPWD|CDPATH|SHLVL|SHELLOPTS|IFS|PS\d|_)=)`)
	// pyenvHook matches the hooks that come with pyenv and pyenv-virtualenv.
	pyenvHook = lazyregexp.New(`/(?:exec/pip-rehash|which/(?:conda|python-config|system-site-packages))\.bash$`)
	// asdfHook matches a command that .asdfrc runs before Python.
	asdfHook = lazyregexp.New(`(?m)^\s*pre_[^_\s]+_python`)
	// miseDynamic matches templates, and directives that take variables from files or programs.
	miseDynamic = lazyregexp.New(`\{[{%]|(?:^|[\s.'"])(?:_|mise)(?:\.\w|\]|\s*=)|env_file|dotenv`)
	// miseStatic matches comments, and the templates and directives whose inputs are known.
	miseStatic = lazyregexp.New(`(?m)^\s*#.*|\{\{\s*(?:config_root|env\.\w+)\s*\}\}|_\.(?:path|python\.venv)\b`)
)

// inputs are the files that a manager's answer depends on.
type inputs struct {
	files    map[string]fileid.ID // those that exist
	userCode bool                 // the manager would run code or read files that are not known
}

// reads reports whether the manager's answer can depend on a variable, given as NAME=VALUE.
func (s *Shim) reads(variable string) bool {
	return s.manager != pyenv || pyenvVariable.MatchString(variable)
}

// inputs returns the current state of the files that the shim would read in dir.
func (s *Shim) inputs(dir string, env map[string]string) *inputs {
	in := &inputs{files: map[string]fileid.ID{}, userCode: env["BASH_ENV"] != ""}
	name := filepath.Base(s.path)

	in.add(s.path)
	in.add(s.program)
	for _, bin := range filepath.SplitList(env["PATH"]) {
		in.add(filepath.Join(bin, name))
	}

	physical, _ := filepath.EvalSymlinks(dir) // "" after an error, which the probe reports
	dirs := withParents(dir, physical, env["PWD"], env["PYENV_DIR"], env["HOME"])
	for _, dir := range dirs {
		in.add(filepath.Join(dir, ".python-version"))
	}

	switch s.manager {
	case pyenv:
		in.glob(s.root, "version", "versions/*/bin/"+name)
		in.addPyenvHooks(s, env)
	case asdf:
		in.glob(s.root, "installs/*/*/bin/"+name)
		in.addAsdfConfig(s, dirs, env)
	case mise:
		in.glob(s.root, "installs/*", "installs/*/*/bin/"+name)
		in.addMiseConfig(dirs, env)
	}
	return in
}

func (in *inputs) addPyenvHooks(s *Shim, env map[string]string) {
	dirs := slices.Concat(
		filepath.SplitList(env["PYENV_HOOK_PATH"]),
		[]string{filepath.Join(s.root, "pyenv.d"), filepath.Join(s.program, "../../pyenv.d")},
		[]string{"/usr/etc/pyenv.d", "/usr/local/etc/pyenv.d", "/etc/pyenv.d", "/usr/lib/pyenv/hooks"},
		in.glob(s.root, "plugins/*/etc/pyenv.d"),
	)
	for _, dir := range dirs {
		for _, hook := range in.glob(dir, "exec/*.bash", "which/*.bash", "version-name/*.bash") {
			if !pyenvHook.MatchString(hook) {
				in.userCode = true
			}
		}
	}
}

func (in *inputs) addAsdfConfig(s *Shim, dirs []string, env map[string]string) {
	versions := cmp.Or(env["ASDF_TOOL_VERSIONS_FILENAME"], env["ASDF_DEFAULT_TOOL_VERSIONS_FILENAME"], ".tool-versions")
	for _, dir := range dirs {
		in.add(filepath.Join(dir, versions))
	}

	config := cmp.Or(env["ASDF_CONFIG_FILE"], filepath.Join(env["HOME"], ".asdfrc"))
	in.addConfig(config, asdfHook.MatchString)
	if len(in.glob(s.root, "plugins/python/bin/exec-*")) > 0 {
		in.userCode = true
	}
}

func (in *inputs) addMiseConfig(dirs []string, env map[string]string) {
	configHome := cmp.Or(env["XDG_CONFIG_HOME"], filepath.Join(env["HOME"], ".config"))
	configDirs := []string{"/etc/mise", filepath.Join(configHome, "mise")}
	var configs []string

	for name, value := range env {
		switch name {
		case "MISE_CONFIG_DIR", "MISE_SYSTEM_DIR", "MISE_SYSTEM_CONFIG_DIR":
			configDirs = append(configDirs, value)
		case "MISE_CONFIG_FILE", "MISE_GLOBAL_CONFIG_FILE", "MISE_SYSTEM_CONFIG_FILE":
			configs = append(configs, value)
		case "MISE_ENV_FILE", "MISE_DEFAULT_CONFIG_FILENAME", "MISE_OVERRIDE_CONFIG_FILENAMES",
			"MISE_DEFAULT_TOOL_VERSIONS_FILENAME", "MISE_OVERRIDE_TOOL_VERSIONS_FILENAMES":
			in.userCode = true
		}
	}

	for _, dir := range dirs {
		in.glob(dir, "mise.lock", ".venv/pyvenv.cfg", "venv/pyvenv.cfg")
		configs = append(configs, in.glob(dir, ".tool-versions", "*mise*.toml", ".config/mise*.toml")...)
		for _, name := range []string{"mise", ".mise", ".config/mise"} {
			configDirs = append(configDirs, filepath.Join(dir, name))
		}
	}
	for _, dir := range configDirs {
		configs = append(configs, in.glob(dir, "*.toml", "conf.d/*.toml")...)
	}

	for _, config := range configs {
		in.addConfig(config, func(text string) bool {
			return miseDynamic.MatchString(miseStatic.ReplaceAllString(text, ""))
		})
	}
}

// addConfig adds a configuration file, which need not exist.
func (in *inputs) addConfig(path string, hasUserCode func(text string) bool) {
	if !in.add(path) {
		return
	}
	if text, ok := readSmall(path); !ok || hasUserCode(text) {
		in.userCode = true
	}
}

// add adds a file and reports whether it exists.
func (in *inputs) add(path string) bool {
	id := fileid.Stat(path)
	if id == (fileid.ID{}) {
		return false
	}
	in.files[path] = id.Key()
	return true
}

// glob adds and returns the files below dir that match a pattern.
func (in *inputs) glob(dir string, patterns ...string) []string {
	var paths []string
	for _, pattern := range patterns {
		names, _ := fs.Glob(os.DirFS(dir), pattern) // the patterns are valid
		for _, name := range names {
			if path := filepath.Join(dir, name); in.add(path) {
				paths = append(paths, path)
			}
		}
	}
	return paths
}

// withParents returns the absolute paths among dirs and all their parents, each once.
func withParents(dirs ...string) []string {
	var all []string
	for _, dir := range dirs {
		for filepath.IsAbs(dir) && !slices.Contains(all, dir) {
			all = append(all, dir)
			dir = filepath.Dir(dir)
		}
	}
	return all
}
