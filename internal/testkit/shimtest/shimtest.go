// Package shimtest provides version managers for tests. Their shims have the real format, and the
// manager is a small script that counts its starts.
package shimtest

import (
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"volant/internal/fileid"
	"volant/internal/testkit/testwait"
)

// managerScript selects PYENV_VERSION, the version in ./.python-version, or "one".
const managerScript = `#!/bin/sh
root='%s'
printf . >>"$root/starts"
case $0 in */shims/*) set -- exec "${0##*/}" "$@" ;; esac
version=${PYENV_VERSION:-$(cat .python-version 2>/dev/null || echo one)}
bin=$root/versions/$version/bin
program=$bin/$2
[ -x "$program" ] || exit 127
[ "$1" = exec ] || exec echo "$program"
shift 2
export PYENV_VERSION="$version" PATH="$bin:$PATH"
exec "$program" "$@"
`

const pyenvShim = `#!/usr/bin/env bash
set -e
[ -n "$PYENV_DEBUG" ] && set -x

program="${0##*/}"

export PYENV_ROOT="%s"
exec "%s" exec "$program" "$@"
`

const asdfShim = `#!/usr/bin/env bash
# asdf-plugin: python one
exec %s exec "%s" "$@"
`

// Manager has the versions "one" and "two", which are virtual environments, and shims for python3
// and ansible.
type Manager struct{ Root string }

// New installs "pyenv", "asdf" or "mise" in a temporary directory. python is a real interpreter.
func New(t testing.TB, name, python string) Manager {
	t.Helper()
	m := Manager{Root: t.TempDir()}
	program := filepath.Join(m.Root, "bin", name)

	python, err := filepath.EvalSymlinks(python)
	check(t, err)
	for _, version := range []string{"one", "two"} {
		link(t, python, m.Python(version))
		Write(t, filepath.Join(m.Root, "versions", version, "pyvenv.cfg"), "home = "+filepath.Dir(python)+"\n")
	}

	for _, command := range []string{"python3", "ansible"} {
		switch name {
		case "pyenv":
			Write(t, m.Shim(command), fmt.Sprintf(pyenvShim, m.Root, program))
		case "asdf":
			Write(t, m.Shim(command), fmt.Sprintf(asdfShim, program, command))
		default:
			link(t, program, m.Shim(command))
		}
	}
	Write(t, program, fmt.Sprintf(managerScript, m.Root))
	return m
}

// Shim returns the path of a command's shim.
func (m Manager) Shim(command string) string { return filepath.Join(m.Root, "shims", command) }

// Python returns the interpreter of a version.
func (m Manager) Python(version string) string {
	return filepath.Join(m.Root, "versions", version, "bin", "python3")
}

// Environ returns an environment whose PATH starts with the shims, and whose HOME is Root.
func (m Manager) Environ() []string {
	return []string{"PATH=" + m.Shim("") + ":/usr/bin:/bin", "HOME=" + m.Root}
}

// Starts returns how often the manager has run.
func (m Manager) Starts() int { return int(fileid.Stat(filepath.Join(m.Root, "starts")).Size) }

// Write writes an executable file, and waits until caches can trust its timestamp.
func Write(t testing.TB, path, content string) {
	t.Helper()
	check(t, os.MkdirAll(filepath.Dir(path), 0o755))

	syscall.ForkLock.RLock() // a child that inherited the descriptor would cause ETXTBSY
	err := os.WriteFile(path, []byte(content), 0o755)
	syscall.ForkLock.RUnlock()
	check(t, err)

	testwait.Until(t, path+" to settle", fileid.Stat(path).Settled)
}

func link(t testing.TB, target, path string) {
	t.Helper()
	check(t, os.MkdirAll(filepath.Dir(path), 0o755))
	check(t, os.Symlink(target, path))
}

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
