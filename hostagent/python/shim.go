package python

import (
	"path/filepath"

	"volant/internal/lazyregexp"
	"volant/internal/pyshim"
)

var pythonName = lazyregexp.New(`^python[0-9.]*$`)

// Shim returns the version manager's shim that is the interpreter of r, and the directory that it
// would start in. It returns nil for any other interpreter, and if the shell may run other code.
func (r *Request) Shim() (shim *pyshim.Shim, dir string) {
	path, simple := r.program()
	if !simple || !r.Launch.Plain() {
		return nil, ""
	}

	shim = pyshim.At(path)
	if shim == nil || !pythonName.MatchString(filepath.Base(path)) {
		return nil, ""
	}
	return shim, r.dir()
}
