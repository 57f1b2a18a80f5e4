package modules

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"volant/hostagent/modules/native"
	"volant/internal/py/value"
)

func TestPipesAreHandedBack(t *testing.T) {
	dir := t.TempDir()
	pipe, file := filepath.Join(dir, "pipe"), filepath.Join(dir, "file")
	must(t, syscall.Mkfifo(pipe, 0o600))
	must(t, os.WriteFile(file, []byte("text"), 0o600))
	for module, args := range map[string]*value.Dict{
		"slurp":               value.DictOf("src", "pipe"),
		"lineinfile":          value.DictOf("path", pipe, "line", "x"),
		"blockinfile":         value.DictOf("path", pipe, "block", "x"),
		"replace":             value.DictOf("path", pipe, "regexp", "x"),
		"copy":                value.DictOf("src", file, "dest", pipe, "backup", true),
		"file":                value.DictOf("path", pipe, "_diff_peek", true),
		"get_url":             value.DictOf("url", "http://127.0.0.1:1/", "dest", pipe, "checksum", "sha1:00"),
		"ansible.posix.mount": value.DictOf("path", dir, "src", "x", "fstype", "x", "state", "present", "fstab", pipe),
	} {
		if _, err := Table[module](t.Context(), &native.Env{Name: module, Cwd: dir, Umask: -1}, args); !native.IsHandBack(err) {
			t.Errorf("%s: got %v, expected a hand-back", module, err)
		}
	}
	for module, args := range map[string]*value.Dict{"slurp": value.DictOf("src", "/dev/null"), "stat": value.DictOf("path", pipe)} {
		if res, err := Table[module](t.Context(), &native.Env{Name: module, Umask: -1}, args); err != nil || res.Bool("failed") {
			t.Errorf("%s: got %v, %v; expected a native result", module, res, err)
		}
	}
}
