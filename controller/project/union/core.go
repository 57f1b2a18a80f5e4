package union

import (
	"bufio"
	"context"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"volant/internal/lazyregexp"
)

// Places say where to look for ansible-core, in this order.
type Places struct {
	Env    string   // VOLANT_ANSIBLE_CORE: an `ansible` package directory, its parent, or a virtual environment
	Config string   // `[volant] ansible_core` of ansible.cfg, likewise
	Locked string   // the environment of the project's lock, if any
	Own    string   // the virtual environment that this program was installed into, if any
	PATH   []string // directories that may hold `ansible` and `python3`
	Venvs  []string // where `volant setup` puts one

	Dir string // where shims on PATH select their version; "": the working directory
}

// MissingError says that no ansible-core was found, and how to get one.
type MissingError struct{ Looked []string }

// Error is fit to be shown to the user.
func (e *MissingError) Error() string {
	return "ansible-core was not found (searched " + strings.Join(e.Looked, ", ") + "). " +
		"Run `volant setup` to install a private copy of ansible-core for Volant, " +
		"or select an existing installation with VOLANT_ANSIBLE_CORE or `ansible_core` in the [volant] section of ansible.cfg."
}

// Values of Core.From.
const (
	fromPath = "ansible on PATH"
	fromLock = "volant.lock"
)

var versionLine = lazyregexp.New(`(?m)^__version__ = ['"]([^'"]+)['"]`)

// FindCore returns the first ansible-core of the places. A place that was named
// by the user but holds none is an error of its own.
func FindCore(p Places) (*Core, error) {
	var looked []string
	for _, named := range []struct{ dir, from string }{{p.Env, "VOLANT_ANSIBLE_CORE"}, {p.Config, "ansible_core in ansible.cfg"}} {
		if named.dir == "" {
			looked = append(looked, named.from+": not set")
			continue
		}
		c := coreAt(named.dir, named.from)
		if c == nil {
			return nil, fmt.Errorf("%s is set to %s, which does not contain ansible-core", named.from, named.dir)
		}
		return c, nil
	}
	if p.Locked != "" {
		if c := coreAt(p.Locked, fromLock); c != nil {
			return c, nil
		}
		return nil, fmt.Errorf("the environment %s does not contain ansible-core; remove it, so that it is built again", p.Locked)
	}
	if p.Own != "" {
		if c := coreAt(p.Own, "volant's virtual environment"); c != nil {
			return c, nil
		}
	}
	wrapper := ""
	for _, dir := range p.PATH {
		script := filepath.Join(dir, "ansible")
		if c := coreOfShim(script, p.Dir, fromPath); c != nil {
			return c, nil
		}
		if py := scriptPython(script); py != "" {
			if c := coreOfPython(py, fromPath); c != nil {
				return c, nil
			}
		} else if c := coreOfWrapper(script, fromPath); c != nil {
			return c, nil
		} else if _, err := os.Stat(script); err == nil && wrapper == "" && filepath.IsAbs(script) {
			wrapper = script
		}
	}
	looked = append(looked, fromPath)
	python := ""
	for _, dir := range p.PATH {
		py := filepath.Join(dir, "python3")
		if _, err := os.Stat(py); err == nil {
			python = py
			break // only the first python3 is the user's
		}
	}
	if python != "" {
		if c := besidePython(python, "python3"); c != nil {
			return c, nil
		}
	}
	looked = append(looked, "python3's packages")
	for _, dir := range p.Venvs {
		if c := coreAt(dir, "volant setup"); c != nil {
			return c, nil
		}
		looked = append(looked, dir)
	}
	// Asking the interpreter takes as long as the rest of a start: it comes last.
	if python != "" {
		if c := askPython(python, "python3"); c != nil {
			return c, nil
		}
	}
	if wrapper != "" {
		if c := askWrapper(wrapper, fromPath); c != nil {
			return c, nil
		}
	}
	return nil, &MissingError{looked}
}

// coreAt accepts the package directory itself, the directory that holds it,
// and a virtual environment.
func coreAt(dir, from string) *Core {
	if abs, err := filepath.Abs(dir); err == nil {
		dir = abs
	}
	for _, pkg := range []string{dir, filepath.Join(dir, "ansible")} {
		if c := coreIn(pkg, from); c != nil {
			c.Python = pythonOfPackage(pkg)
			return c
		}
	}
	for _, lib := range []string{"lib", "lib64"} {
		found, _ := fs.Glob(os.DirFS(dir), lib+"/python3*/site-packages/ansible") // dir is not a pattern
		for _, f := range found {
			if c := coreIn(filepath.Join(dir, f), from); c != nil {
				c.Python = filepath.Join(dir, "bin", "python3")
				return c
			}
		}
	}
	return nil
}

// pythonOfPackage returns the interpreter of a package in PREFIX/lib/python3.N/site-packages, or "".
func pythonOfPackage(pkg string) string {
	lib := filepath.Dir(filepath.Dir(pkg))
	python := filepath.Join(lib, "..", "..", "bin", filepath.Base(lib))
	if _, err := os.Stat(python); err != nil || !strings.HasPrefix(filepath.Base(lib), "python3") {
		return ""
	}
	return python
}

func coreIn(pkg, from string) *Core {
	b, err := os.ReadFile(filepath.Join(pkg, "release.py"))
	if err != nil {
		return nil
	}
	m := versionLine.FindSubmatch(b)
	if m == nil {
		return nil
	}
	if _, err := os.Stat(filepath.Join(pkg, "module_utils", "basic.py")); err != nil {
		return nil
	}
	return &Core{Path: pkg, Version: string(m[1]), From: from}
}

// scriptPython is the Python interpreter named in the first line of an installed script.
func scriptPython(script string) string {
	f, err := os.Open(script)
	if err != nil {
		return ""
	}
	defer f.Close()
	line, err := bufio.NewReaderSize(f, 512).ReadString('\n')
	if err != nil || !strings.HasPrefix(line, "#!") {
		return ""
	}
	words := strings.Fields(line[2:])
	if len(words) == 0 || !filepath.IsAbs(words[0]) || !strings.Contains(filepath.Base(words[0]), "py") {
		return ""
	}
	return words[0]
}

// coreOfPython looks where that interpreter's packages usually are, and asks
// it only when they are not there.
func coreOfPython(python, from string) *Core {
	if c := besidePython(python, from); c != nil {
		return c
	}
	return askPython(python, from)
}

// besidePython looks where an interpreter's packages usually are.
func besidePython(python, from string) *Core {
	prefix := filepath.Dir(filepath.Dir(python))
	for _, pattern := range []string{
		filepath.Join(prefix, "lib", "python3*", "site-packages", "ansible"),
		filepath.Join(prefix, "lib", "python3", "dist-packages", "ansible"),
		filepath.Join(prefix, "local", "lib", "python3*", "dist-packages", "ansible"),
	} {
		found, _ := filepath.Glob(pattern)
		for _, f := range found {
			if c := coreIn(f, from); c != nil {
				c.Python = python
				return c
			}
		}
	}
	return nil
}

// askPython asks an interpreter where its ansible package is.
func askPython(python, from string) *Core {
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	out, err := exec.CommandContext(ctx, python, "-c",
		WithoutWorkingDirectory+"import importlib.util as u; s = u.find_spec('ansible'); print(list(s.submodule_search_locations)[0] if s else '')").Output()
	if err != nil {
		return nil
	}
	if c := coreIn(strings.TrimSpace(string(out)), from); c != nil {
		c.Python = python
		return c
	}
	return nil
}
