package runner

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"volant/hostagent/modules/native"
	"volant/hostagent/undo/resource"
	"volant/internal/py/value"
	"volant/wire"
)

// describer collects changes as lines, without the prefix dir.
func describer(dir string, lines *[]string) func(resource.Change) {
	return func(c resource.Change) {
		line := fmt.Sprint(c.Kind, " ", strings.TrimPrefix(c.Name, dir+"/"))
		for _, flag := range []struct {
			set  bool
			word string
		}{{c.Tree, " tree"}, {c.Metadata, " metadata"}, {c.Described, " described"}} {
			if flag.set {
				line += flag.word
			}
		}
		*lines = append(*lines, line)
	}
}

func TestPythonModulesDescribeTheirFiles(t *testing.T) {
	dir := t.TempDir()
	must(t, os.MkdirAll(dir+"/etc/d", 0o755))
	must(t, os.WriteFile(dir+"/a", nil, 0o644))
	must(t, os.WriteFile(dir+"/big", nil, 0o644))
	must(t, os.Truncate(dir+"/big", maxExpected+1))
	must(t, os.Symlink("../a", dir+"/etc/link"))
	const core, general = "ansible.modules.", "ansible_collections.community.general.plugins.modules."
	for _, tc := range []struct {
		fqn  string
		args []any
		want string
	}{
		{core + "stat", []any{"path", "a"}, ""},
		{general + "scaleway_image_info", nil, ""},
		{"ansible.legacy.stat", []any{"path", "a"}, "program m"},
		{"ansible.legacy.ini_file", []any{"path", "a"}, "program m"},
		{general + "make", nil, "program m"},
		{general + "ini_file", []any{"dest", "~/new/b"}, "file new, file new/b, program m described"},
		{general + "ini_file", []any{"path", "etc/link"}, "file etc/link, file a, program m described"},
		{general + "ini_file", []any{"path", "a", "backup", "yes"}, "file a, program m"},
		{general + "ini_file", []any{"path", "etc/b", "backup", true}, "file etc/b, program m described"},
		{general + "ini_file", []any{"path", int64(1)}, "program m"},
		{general + "pamd", []any{"path", "etc", "name", "su"}, "file etc/su, program m described"},
		{core + "copy", []any{"src", "a", "dest", "etc", "_original_basename", "b"}, "file etc/b, program m described"},
		{core + "copy", []any{"src", "etc", "dest", "b"}, "program m"},
		{core + "get_url", []any{"dest", "etc"}, "program m"},
		{core + "get_url", []any{"dest", "big"}, "program m"},
		{core + "file", []any{"path", "big", "mode", "0600"}, "file big metadata, program m described"},
		{core + "file", []any{"path", "etc", "state", "absent"}, "file etc tree, program m described"},
		{core + "file", []any{"path", "etc/d", "recurse", true}, "file etc/d tree metadata, program m described"},
		{core + "file", []any{"path", "etc", "recurse", true}, "file etc tree metadata, program m"},
	} {
		var got []string
		env := &native.Env{Cwd: dir, Environ: []string{"HOME=" + dir}, Describe: describer(dir, &got)}
		task := &wire.Task{Module: "m", Python: &wire.Python{FQN: tc.fqn}, Undo: &wire.UndoScope{Tracked: []string{dir + "/etc"}}}
		must(t, describeModule(env, task, value.DictOf(tc.args...), ""))
		if got := strings.Join(got, ", "); got != tc.want {
			t.Errorf("%s %v: got %q, expected %q", tc.fqn, tc.args, got, tc.want)
		}
	}
}

func TestProgramsAreDescribedBeforeTheyRun(t *testing.T) {
	rig := newRunnerRig(t, Options{})
	file := filepath.Join(rig.env.Cwd, "made")
	var got []string
	rig.env.Describe = func(c resource.Change) {
		if native.Exists(file) {
			t.Errorf("expected %+v to be described before the change", c)
		}
		describer(rig.env.Cwd, &got)(c)
	}
	for _, tc := range []struct {
		module string
		args   []any
		adjust func(*wire.Task)
		want   []string
	}{
		{"file", []any{"path", file, "state", "touch"}, func(*wire.Task) {}, []string{"file made metadata", "program file described"}},
		{"command", []any{"_raw_params", "touch made"}, func(t *wire.Task) { t.NoFastPaths = true }, []string{"program command"}},
		{"command", []any{"_raw_params", "touch made"}, func(t *wire.Task) { t.Check = true }, nil},
		{"raw", []any{"_raw_params", "touch made"}, func(*wire.Task) {}, []string{"program raw"}},
		{"raw", []any{"_raw_params", "echo ~root"}, func(*wire.Task) {}, nil},
	} {
		got = nil
		source := "command"
		if tc.module != "raw" {
			source = tc.module
		}
		task := rig.task(t, source, "", value.DictOf(tc.args...))
		task.Module, task.Native = tc.module, false
		tc.adjust(task)
		rig.run(t, task)
		if diff := cmp.Diff(tc.want, got); diff != "" {
			t.Errorf("%s %v (-expected +got):\n%s", tc.module, tc.args, diff)
		}
		must(t, os.RemoveAll(file))
	}
}
