package plan

import (
	"slices"
	"testing"
)

func TestJSONSaysWhereADiffIsHidden(t *testing.T) {
	r := &Report{Hosts: []string{"web1"}, Entries: []Entry{{
		Class: ClassChange, Task: Task{Module: "ansible.builtin.copy"}, Hosts: []string{"web1"}, Args: `{"dest":"/root/a"}`, Withheld: withheldPrivate,
	}}}
	d := r.Document()
	if d.Entries[0].Diff != hiddenDiff+"\n" || !slices.Equal(d.Resources[0].Details, []string{hiddenDiff}) {
		t.Errorf("want %q in place of the diff, got %+v and %+v", hiddenDiff, d.Entries[0], d.Resources[0])
	}
	if r.Entries[0].Diff != "" {
		t.Error("the report itself has changed")
	}
}
