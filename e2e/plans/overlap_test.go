package plans

import (
	"path/filepath"
	"testing"

	"volant/e2e/harness"
)

func TestPlanListsWhatFollowsFromOverlappingTasks(t *testing.T) {
	t.Parallel()
	const (
		remove    = `{file: {path: "{{ dir }}/conf", state: absent}, register: r}`
		chmod     = `{file: {path: "{{ dir }}/conf", mode: "0755"}, register: r}`
		edit      = `{copy: {dest: "{{ dir }}/conf", content: new}}`
		makeChild = `{file: {path: "{{ dir }}/d/sub", state: directory}}`
	)
	for name, c := range map[string]struct{ first, second, when string }{
		"removed twice":       {remove, remove, "r is not changed"},
		"same mode twice":     {chmod, chmod, "r is not changed"},
		"copy has no work":    {edit, `{copy: {src: new/, dest: "{{ dir }}"}, register: r}`, "r is not changed"},
		"copy reverts":        {edit, `{copy: {src: old/, dest: "{{ dir }}"}, register: r}`, "r is changed"},
		"remote copy reverts": {edit, `{copy: {src: "{{ root }}/h2/", dest: "{{ dir }}", remote_src: true}, register: r}`, "r is changed"},
		"parent is found":     {makeChild, `{stat: {path: "{{ dir }}/d"}, register: r}`, "r.stat.exists"},
		"parent has no work":  {makeChild, `{file: {path: "{{ dir }}/d", state: directory}, register: r}`, "r is not changed"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := localSite(t)
			s.File("old/conf", "old\n")
			s.File("new/conf", "new")
			last := `{command: "touch {{ dir }}/made", when: ` + c.when + "}"
			s.File("site.yml", "- {hosts: h1, tasks: ["+c.first+", "+c.second+", "+last+"]}\n")
			s.volant("plan site.yml --out site.plan", 0, "/h1/made  (depends on r)")
			s.volant("apply site.plan", 0)
			if !harness.Exists(filepath.Join(s.root, "h1/made")) {
				t.Error("expected the conditional task to run")
			}
		})
	}
}
