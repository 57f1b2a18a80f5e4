// Package pyshim finds the Python behind a shim of pyenv, asdf or mise.
//
// A shim selects a version, sets some variables and starts that version's program, which can take
// longer than a whole playbook. This package does not reproduce the selection. It starts Python
// through the shim once, and notes the interpreter and the variables. A [Cache] keeps that answer
// until something changes that the version manager reads.
//
// Only the shims that the managers write are recognized. Any other script may have effects, so it
// must run each time.
package pyshim

import (
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"volant/internal/lazyregexp"
)

const maxFileSize = 64 << 10 // of a shim or a configuration file

type manager int

const (
	pyenv manager = iota
	asdf
	mise
)

// Shim is a program in the shims directory of a version manager.
type Shim struct {
	path    string
	manager manager
	program string // the manager's own: a path, or a name on PATH
	root    string // the manager's data directory
}

var (
	pyenvRoot = lazyregexp.New(`^export PYENV_ROOT="(/[^"$\x60\\]*)"$`)
	pyenvExec = lazyregexp.New(`^exec "(/[^"$\x60\\]*/pyenv)" exec "\$program" "\$@"$`)
	pyenvTest = lazyregexp.New(`^if \[\[ \$SHIM_PATH != "[^"$\x60\\]*" \]\]; then$`)
	asdfExec  = lazyregexp.New(`^exec "?((?:/[\w./@+-]*/)?asdf)"? exec "([\w.-]+)" "\$@"(?: #.*)?$`)
)

// pyenvLines are the lines of pyenv's shims that contain no path.
var pyenvLines = []string{
	`set -e`,
	`[ -n "$PYENV_DEBUG" ] && set -x`,
	`program="${0##*/}"`,
	`SHIM_PATH=${0%/*}`,
	`export _PYENV_SHIM_PATH="$SHIM_PATH"`,
	`fi`,
}

// At returns the shim at an absolute path, or nil if the file is anything else. It runs nothing.
func At(path string) *Shim {
	dir := filepath.Dir(path)
	if !filepath.IsAbs(path) || filepath.Base(dir) != "shims" {
		return nil
	}
	shim := &Shim{path: path, root: filepath.Dir(dir)}

	if target, err := os.Readlink(path); err == nil && filepath.Base(target) == "mise" {
		if !filepath.IsAbs(target) {
			target = filepath.Join(dir, target)
		}
		shim.manager = mise
		shim.program = target
		return shim
	}

	script, ok := readSmall(path)
	if !ok || !shim.parse(script) {
		return nil
	}
	return shim
}

// parse reports whether a script is an unmodified shim of pyenv or asdf, and fills in s.
func (s *Shim) parse(script string) bool {
	for line := range strings.Lines(script) {
		line = strings.TrimSpace(line)
		if line == "" || line[0] == '#' {
			continue
		}

		if match := pyenvExec.FindStringSubmatch(line); match != nil {
			s.manager = pyenv
			s.program = match[1]
			return true
		}
		if match := asdfExec.FindStringSubmatch(line); match != nil {
			s.manager = asdf
			s.program = match[1]
			return match[2] == filepath.Base(s.path)
		}

		if match := pyenvRoot.FindStringSubmatch(line); match != nil {
			s.root = match[1]
		} else if !slices.Contains(pyenvLines, line) && !pyenvTest.MatchString(line) {
			return false
		}
	}
	return false
}

// readSmall returns the content of a regular file of at most maxFileSize bytes.
func readSmall(path string) (content string, ok bool) {
	if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() {
		return "", false
	}
	file, err := os.Open(path)
	if err != nil {
		return "", false
	}
	defer func() { _ = file.Close() }()

	data, err := io.ReadAll(io.LimitReader(file, maxFileSize+1))
	return string(data), err == nil && len(data) <= maxFileSize
}

// SelectsOneTool reports whether the manager has only Pythons. With the others, a tool such as pipx
// can take precedence over a program of the selected Python.
func (s *Shim) SelectsOneTool() bool { return s.manager == pyenv }
