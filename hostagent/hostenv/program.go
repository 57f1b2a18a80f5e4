package hostenv

import (
	"path/filepath"
	"slices"
	"sync"

	"volant/internal/fileid"
	"volant/internal/fileio"
)

// systemDirs are where distributions install programs.
var systemDirs = []string{"/usr/bin", "/usr/sbin", "/bin", "/sbin"}

// SystemProgram reports whether a program is in one of the distribution's directories. Any other
// may be a wrapper that does anything.
func SystemProgram(path string) bool { return slices.Contains(systemDirs, filepath.Dir(path)) }

// SystemBinary is SystemProgram for programs that distributions compile: a script in the place of
// one is a wrapper too.
func SystemBinary(path string) bool { return SystemProgram(path) && Compiled(path) }

// compiled holds the identities of files that are ELF files.
var compiled = struct {
	sync.Mutex // guards ids
	ids        map[fileid.ID]bool
}{ids: map[fileid.ID]bool{}}

const maxCompiled = 256

// Compiled reports whether a program is an ELF file.
func Compiled(path string) bool {
	id := fileid.Stat(path).Key()
	compiled.Lock()
	defer compiled.Unlock()
	if compiled.ids[id] {
		return true
	}
	if id == (fileid.ID{}) || !isELF(path) {
		return false
	}
	if len(compiled.ids) >= maxCompiled {
		clear(compiled.ids)
	}
	compiled.ids[id] = true
	return true
}

func isELF(path string) bool {
	f, err := fileio.Open(path)
	if err != nil {
		return false
	}
	defer func() { _ = f.Close() }()
	var magic [4]byte
	_, err = f.Read(magic[:])
	return err == nil && string(magic[:]) == "\x7fELF"
}
