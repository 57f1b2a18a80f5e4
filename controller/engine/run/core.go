package run

import (
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"

	"volant/controller/project/compat"
	"volant/controller/project/union"
)

// SystemCore is where `volant setup` puts ansible-core when root runs it.
const SystemCore = "/var/lib/volant/ansible-core"

// Core finds ansible-core. The error is a *union.MissingError if there is none.
func (p *Project) Core() (*union.Core, error) {
	path, _ := p.Getenv("PATH")
	return union.FindCore(p.places(p.withoutSelf(filepath.SplitList(path))))
}

// places returns where ansible-core is searched for, with path as the directories of PATH.
func (p *Project) places(path []string) union.Places {
	env, _ := p.Getenv("VOLANT_ANSIBLE_CORE")
	return union.Places{Env: env, Config: p.UsersCoreSetting(), Locked: p.EnvironmentDir, Own: p.environment(), PATH: path, Venvs: p.coreDirs(), Dir: p.Dir}
}

// UsersCore finds the ansible-core of the ansible-playbook on PATH. Without one, it is Core.
func (p *Project) UsersCore() (*union.Core, error) {
	path, _ := p.Getenv("PATH")
	return p.UsersCoreOn(path)
}

// UsersCoreOn is UsersCore for another value of PATH.
func (p *Project) UsersCoreOn(path string) (*union.Core, error) {
	for _, dir := range p.withoutSelf(filepath.SplitList(path)) {
		program, err := exec.LookPath(filepath.Join(dir, "ansible-playbook"))
		if err == nil && filepath.IsAbs(program) {
			return union.CoreOfProgram(program)
		}
	}
	return p.Core()
}

// SelectBehavior applies `core_behavior = auto`. Without ansible-core, the default stays.
func (p *Project) SelectBehavior() {
	if p.Config.String("VOLANT_CORE_BEHAVIOR") != compat.Auto {
		return
	}
	if core, err := p.Core(); err == nil { // Modules reports the error
		p.Config.SetBehavior(compat.Of(core.Version))
	}
}

// Modules finds ansible-core and the modules of the project; nil without error
// when there is no ansible-core. dirs are the playbooks', which may hold
// collections.
func (p *Project) Modules(modulePath []string, playbookDirs ...string) (*union.Union, error) {
	var err error
	if p.rejected, err = p.rejectedModules(); err != nil {
		return nil, err
	}
	warnBesideLock(p, playbookDirs)
	core, err := p.Core()
	var missing *union.MissingError
	switch {
	case errors.As(err, &missing):
		p.noCore.Store(true)
		return nil, nil
	case err != nil:
		return nil, err
	}
	cache := ""
	if dir := p.CacheDir(); dir != "" && p.fastPaths() {
		cache = filepath.Join(dir, "union")
	}
	var dirs []string
	for _, m := range modulePath {
		for _, d := range filepath.SplitList(m) {
			dirs = append(dirs, p.Absolute(d))
		}
	}
	var collections []string
	for _, d := range playbookDirs {
		collections = append(collections, filepath.Join(d, "collections"))
	}
	var pythonPath []string
	list, _ := p.Getenv("PYTHONPATH")
	for _, d := range filepath.SplitList(list) {
		pythonPath = append(pythonPath, p.Absolute(d))
	}
	natives, facts := p.fastPath("VOLANT_NATIVE_MODULES"), p.Config.String("VOLANT_FACTS")
	u := union.New(union.Options{
		Python: func(short string) bool { return !natives || short == "setup" && facts == "python" },
		Core:   core, Collections: append(collections, p.Config.Strings("COLLECTIONS_PATHS")...),
		PythonPath:      pythonPath,
		Activated:       p.activatedPackages(),
		NoSysPath:       !p.Config.Bool("COLLECTIONS_SCAN_SYS_PATH"),
		ModulePath:      append(dirs, p.Config.Strings("DEFAULT_MODULE_PATH")...),
		ModuleUtilsPath: p.Config.Strings("DEFAULT_MODULE_UTILS_PATH"), CacheDir: cache,
		Metadata: p.Config.Bool("_MODULE_METADATA"), IgnoredExts: p.Config.Strings("MODULE_IGNORE_EXTS"),
	})
	p.modules.Store(u)
	return u, nil
}

// activatedPackages returns the package directories of the activated virtual environment that hold collections.
func (p *Project) activatedPackages() []string {
	venv, _ := p.Getenv("VIRTUAL_ENV")
	if venv == "" || p.Lock != "" {
		return nil
	}
	var dirs []string
	venv = p.Absolute(venv)
	found, _ := fs.Glob(os.DirFS(venv), "lib/python3*/site-packages/ansible_collections") // the pattern is valid
	for _, d := range found {
		dirs = append(dirs, filepath.Join(venv, filepath.Dir(d)))
	}
	return dirs
}

// environment is the virtual environment that this program was installed into, "" for
// none. It need not be activated.
func (p *Project) environment() string {
	self, err := filepath.EvalSymlinks(p.Program)
	if err != nil {
		return ""
	}
	prefix := filepath.Dir(filepath.Dir(self))
	if _, err := os.Stat(filepath.Join(prefix, "pyvenv.cfg")); err != nil {
		return ""
	}
	return prefix
}

// withoutSelf leaves out directories whose `ansible` is a link to this program, and those of ExposeCommands.
func (p *Project) withoutSelf(dirs []string) []string {
	self, err := filepath.EvalSymlinks(p.Program)
	if err != nil {
		return dirs
	}
	var out []string
	for _, d := range dirs {
		if !leadsTo(filepath.Join(d, "ansible"), self) && filepath.Base(filepath.Dir(d)) != commandsDir {
			out = append(out, d)
		}
	}
	return out
}

// leadsTo reports whether path is target after its links are resolved.
func leadsTo(path, target string) bool {
	if _, err := os.Lstat(path); err != nil { // one system call instead of one for each directory
		return false
	}
	resolved, err := filepath.EvalSymlinks(path)
	return err == nil && resolved == target
}

// coreDirs are the places that setup may have put ansible-core: for this user
// (HOME may be a job's), for the machine, and beside the program, where a
// package or a source tree has it.
func (p *Project) coreDirs() []string {
	var dirs []string
	if d := p.DataDir(); d != "" {
		dirs = append(dirs, filepath.Join(d, "ansible-core"))
	}
	if p.SharedCores {
		if u, err := user.Current(); err == nil && u.HomeDir != "" && u.HomeDir != p.Home {
			dirs = append(dirs, filepath.Join(u.HomeDir, ".local/share/volant/ansible-core"))
		}
		dirs = append(dirs, SystemCore)
	}
	if self := p.Program; self != "" {
		if real, err := filepath.EvalSymlinks(self); err == nil {
			self = real
		}
		prefix := filepath.Dir(filepath.Dir(self))
		dirs = append(dirs, filepath.Join(prefix, "lib/volant/ansible-core"), filepath.Join(prefix, ".cache/reference"))
	}
	return dirs
}

// python is a Python of the controller's machine.
func (p *Project) python() string {
	path, _ := p.Getenv("PATH")
	for _, dir := range filepath.SplitList(path) {
		file := filepath.Join(dir, "python3")
		if st, err := os.Stat(file); err == nil && st.Mode().IsRegular() && st.Mode()&0o111 != 0 {
			return file
		}
	}
	return "/usr/bin/python3"
}
