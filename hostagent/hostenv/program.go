package hostenv

import (
	"os"
	"path/filepath"
	"slices"
)

// systemDirs are where distributions install programs.
var systemDirs = []string{"/usr/bin", "/usr/sbin", "/bin", "/sbin"}

// SystemProgram reports whether a program is in one of the distribution's directories. Any other
// may be a wrapper that does anything.
func SystemProgram(path string) bool { return slices.Contains(systemDirs, filepath.Dir(path)) }

// SystemBinary is SystemProgram for programs that distributions compile: a script in the place of
// one is a wrapper too.
func SystemBinary(path string) bool { return SystemProgram(path) && Compiled(path) }

// Compiled reports whether a program is an ELF file.
func Compiled(path string) bool {
	f, err := os.Open(path)
	if err != nil {
		return false
	}
	defer func() { _ = f.Close() }()
	var magic [4]byte
	_, err = f.Read(magic[:])
	return err == nil && string(magic[:]) == "\x7fELF"
}
