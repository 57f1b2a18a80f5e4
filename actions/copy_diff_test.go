package actions

import (
	"testing"

	"volant/internal/py/value"
)

// TestContentDiffNamesDestination expects the diff of content to name the destination. If the content is an empty
// list, it names the temporary file, as in ansible-core.
func TestContentDiffNamesDestination(t *testing.T) {
	for _, tt := range []struct {
		content any
		want    string
	}{
		{"x", "/etc/a"},
		{value.ListOf("x"), "/etc/a"},
		{value.ListOf(), "/tmp/made"},
	} {
		h := &scriptedHost{t: t, script: []string{`> module ansible.legacy.file {"_diff_peek": true, "path": "/etc/a"}`, `< {"state": "absent"}`}}
		args := value.DictOf("dest", "/etc/a", "content", tt.content)
		c := &copier{Run: &Run{Task: &Task{Args: args, Diff: true, Check: true}, Host: h, Controller: &testController{}}, args: args, dest: "/etc/a", content: true}
		res := value.NewDict(0)
		if err := c.install(t.Context(), res, source("/tmp/made", 0o600, []byte("[]")), "", "/etc/a", fileInfo{}); err != nil {
			t.Fatal(err)
		}
		diff := res.Lookup("diff").(*value.List).Items[0].(*value.Dict)
		if got, _ := diff.Str("after_header"); got != tt.want {
			t.Errorf("%v: the diff names %s, want %s", tt.content, got, tt.want)
		}
	}
}

func TestDiffDoesNotOpenAFIFO(t *testing.T) {
	have, err := readStat("/etc/a", value.DictOf("stat", value.DictOf("exists", true, "isfifo", true)))
	if err != nil {
		t.Fatal(err)
	}
	args, res := value.DictOf("dest", "/etc/a"), value.NewDict(0)
	c := &copier{Run: &Run{Task: &Task{Args: args, Diff: true, Check: true}, Host: &scriptedHost{t: t}, Controller: &testController{}}, args: args, dest: "/etc/a"}
	if err := c.install(t.Context(), res, source("/tmp/made", 0o600, nil), "", "/etc/a", have); err != nil || !res.Bool("changed") {
		t.Errorf("expected a change without a module, got %v and %v", value.Repr(res), err)
	}
}
