package vars_test

import (
	"path/filepath"
	"testing"

	"volant/internal/py/value"
)

// In ansible-core, the list in a.yml hides the mapping of the group db from b.yml.
func TestMergeReadsTheFilesOfSeveralGroupsInOneSequence(t *testing.T) {
	s, dir := project(t, "hash_behaviour = merge\n", map[string]string{
		"hosts":                "[db]\nh1\n[web]\nh1\n[web:vars]\nv={'inventory': 1}\n",
		"group_vars/db.yml":    "v: {db: 1}\nw: {in: {db: 1}, kept: 1}\n",
		"group_vars/web/a.yml": "v: [a]\nw: {in: text}\n",
		"group_vars/web/b.yml": "v: {b: 1}\nw: {in: {b: 1}}\n",
	}, nil)
	c, err := s.Host("h1", filepath.Join(dir, "play"))
	if err != nil {
		t.Fatal(err)
	}

	for name, want := range map[string]string{"v": "{'inventory': 1, 'b': 1}", "w": "{'in': {'b': 1}, 'kept': 1}"} {
		got, _ := lookup(t, c, name)
		if value.Repr(got) != want {
			t.Errorf("expected %s to be %s, got %s", name, want, value.Repr(got))
		}
	}
}
