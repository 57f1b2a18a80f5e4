package union

import (
	"os"
	"path/filepath"
)

// Executable returns sys.executable of this installation's ansible-playbook, or "" if it is not
// known. An environment has several names for its Python, and the script's first line selects one.
func (c *Core) Executable() string {
	if _, err := os.Stat(c.Python); err != nil {
		return ""
	}

	if c.From == fromLock { // the same name on every machine, because plans may contain it
		return c.Python
	}

	bin := filepath.Dir(c.Python)
	named := scriptPython(filepath.Join(bin, "ansible-playbook"))
	if filepath.Dir(named) == bin && sameFile(named, c.Python) {
		return named
	}
	return c.Python
}

// Private reports whether this is Volant's own copy: one of Places.Venvs, also if a setting selects
// it. A copy whose commands the user has put on PATH counts as the user's.
func (c *Core) Private(venvs []string) bool {
	if c.From == fromPath {
		return false
	}
	for _, venv := range venvs {
		if sameFile(filepath.Join(venv, "bin"), filepath.Dir(c.Python)) {
			return true
		}
	}
	return false
}

func sameFile(a, b string) bool {
	first, err := os.Stat(a)
	if err != nil {
		return false
	}
	second, err := os.Stat(b)
	return err == nil && os.SameFile(first, second)
}
