package pyshim

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"volant/internal/testkit/shimtest"
)

func newManager(t *testing.T, name string) shimtest.Manager {
	t.Helper()
	out, err := exec.CommandContext(t.Context(), "python3", "-S", "-c", "import sys; print(sys.executable)").Output()
	if err != nil {
		t.Fatalf("expected python3 on PATH: %v", err)
	}
	return shimtest.New(t, name, strings.TrimSpace(string(out)))
}

func TestOnlyUnmodifiedShimsAreRecognized(t *testing.T) {
	const pyenvEnd = `exec "/p/libexec/pyenv" exec "$program" "$@"`
	const linkCheck = `SHIM_PATH=${0%/*}
if [[ $SHIM_PATH != "/p/shims" ]]; then
  export _PYENV_SHIM_PATH="$SHIM_PATH"
fi
`
	path := filepath.Join(t.TempDir(), "shims", "python3")
	for script, want := range map[string]bool{
		pyenvEnd:                        true,
		linkCheck + pyenvEnd:            true,
		`exec asdf exec "python3" "$@"`: true,
		`exec /a/bin/asdf exec "python3" "$@" # comment`: true,
		"umask 077\n" + pyenvEnd:                         false,
		pyenvEnd + " 2>>/log":                            false,
		`exec nice asdf exec "python3" "$@"`:             false,
		`exec asdf exec "pypy" "$@"`:                     false,
		`exec /usr/bin/python3 "$@"`:                     false,
	} {
		shimtest.Write(t, path, "#!/usr/bin/env bash\n"+script)
		if got := At(path) != nil; got != want {
			t.Errorf("%s: recognized = %t, want %t", script, got, want)
		}
	}
}

func TestShimIsResolvedAgainOnlyAfterAChange(t *testing.T) {
	for name, config := range map[string]string{"pyenv": "version", "asdf": ".tool-versions", "mise": ".config/mise/config.toml"} {
		t.Run(name, func(t *testing.T) {
			manager := newManager(t, name)
			cache := NewCache()
			dir := t.TempDir()
			expect := func(version string, variables ...string) {
				t.Helper()
				before := manager.Starts()
				for range 2 {
					python, err := cache.Resolve(t.Context(), At(manager.Shim("python3")), dir, append(manager.Environ(), variables...))
					if err != nil {
						t.Fatal(err)
					}
					if python.Path != manager.Python(version) || !slices.Contains(python.Environ(variables), "PYENV_VERSION="+version) {
						t.Fatalf("got %+v, want the interpreter and the variables of version %s", python, version)
					}
				}
				if starts := manager.Starts() - before; starts != 1 {
					t.Errorf("got %d starts, want 1", starts)
				}
			}

			expect("one")
			expect("two", "PYENV_VERSION=two")

			for _, file := range []string{filepath.Join(manager.Root, config), filepath.Join(dir, "../.python-version")} {
				shimtest.Write(t, file, "")
				expect("one")
			}

			shimtest.Write(t, filepath.Join(dir, ".python-version"), "two")
			expect("two")

			dir = t.TempDir()
			expect("one")
		})
	}
}

func TestShimWithUserCodeIsNotResolved(t *testing.T) {
	for _, test := range []struct {
		manager, file, content string
		want                   error
	}{
		{"pyenv", "pyenv.d/exec/pip-rehash.bash", "", nil},
		{"pyenv", "plugins/audit/etc/pyenv.d/exec/log.bash", "", errUserCode},
		{"asdf", ".asdfrc", "legacy_version_file = yes", nil},
		{"asdf", ".asdfrc", "pre_python_python3 = date", errUserCode},
		{"mise", "mise.toml", "[env]\n_.python.venv = '{{config_root}}/.venv'", nil},
		{"mise", "mise.toml", "[env]\nNOW = \"{{ exec(command='date') }}\"", errUserCode},
		{"mise", ".mise.local.toml", "[env]\n_.source = 'env.sh'", errUserCode},
		{"mise", "mise.toml", "[env._]\nfile = '.env'", errUserCode},
	} {
		manager := newManager(t, test.manager)
		shimtest.Write(t, filepath.Join(manager.Root, test.file), test.content)

		_, err := NewCache().Resolve(t.Context(), At(manager.Shim("python3")), manager.Root, manager.Environ())
		if !errors.Is(err, test.want) {
			t.Errorf("%s with %q: got %v, want %v", test.file, test.content, err, test.want)
		}
	}
}

func TestWrapperBehindAShimIsNotSkipped(t *testing.T) {
	manager := newManager(t, "pyenv")
	if err := os.Remove(manager.Python("one")); err != nil {
		t.Fatal(err)
	}
	shimtest.Write(t, manager.Python("one"), "#!/bin/sh\numask 077\nexec "+manager.Python("two")+` "$@"`)

	python, err := At(manager.Shim("python3")).Probe(t.Context(), manager.Root, manager.Environ())
	if err == nil || !strings.Contains(err.Error(), "starts a wrapper") {
		t.Errorf("got %+v, %v; want an error about the wrapper", python, err)
	}
}
