package generated

import (
	"fmt"
	"math/rand/v2"
	"strings"
)

// layeredNames is the number of variables that a project of GenerateMerged defines in its layers.
const layeredNames = 24

// GenerateMerged makes a project that defines the same variables in every layer of precedence,
// usually with hash_behaviour = merge.
func GenerateMerged(seed uint64) *Project {
	g := &gen{r: rand.New(rand.NewPCG(seed, 43)), p: &Project{}}
	g.p.Text("ansible.cfg", "[defaults]\nforks = 1\nhash_behaviour = "+g.pick("merge", "merge", "merge", "merge", "replace")+"\n")
	g.p.Doc("inv/hosts.yml", M("all", M("vars", g.layer("all").Set("ansible_connection", "local"), "children", M(
		"site", M("vars", g.layer("site"), "children", M("web", M("vars", g.layer("web"), "hosts", M("h1", g.layer("h1"))))),
		"db", M("vars", g.layer("db"), "hosts", M("h1", g.layer("h1_again")))))))
	for _, name := range []string{
		"inv/group_vars/all", "inv/group_vars/site", "inv/group_vars/web", "inv/host_vars/h1", "group_vars/all", "group_vars/db",
		"group_vars/web/a", "group_vars/web/b", "host_vars/h1/a", "host_vars/h1/b", "vars/a", "vars/b", "vars/c", "vars/dir/a", "vars/dir/b", "extra", "more",
	} {
		g.p.Doc(name+".yml", g.layer(name))
	}
	for _, role := range []string{"base", "middle", "top", "other", "inner", "outer"} {
		g.p.Doc("roles/"+role+"/defaults/main.yml", g.layer(role+"_defaults"))
		g.p.Doc("roles/"+role+"/vars/main.yml", g.layer(role+"_vars"))
		tasks := L(g.showLayers(role))
		if role == "outer" {
			tasks.Add(M(g.pick("include_role", "import_role"), M("name", "inner"), "vars", g.layer("nested_role")))
		}
		g.p.Doc("roles/"+role+"/tasks/main.yml", tasks)
	}
	use := func(role string) *Map {
		return g.layer(role+"_params").Set("role", role).Set("vars", g.layer(role+"_use"))
	}
	g.p.Doc("roles/middle/meta/main.yml", M("dependencies", L(use("base"))))
	g.p.Doc("roles/top/meta/main.yml", M("dependencies", L(use("middle"))))
	g.p.Doc("inner.yml", L(g.showLayers("inner_file")))
	g.p.Doc("outer.yml", L(M(g.pick("include_tasks", "import_tasks"), "inner.yml", "vars", g.layer("nested_file"))))
	tasks := L()
	for range 8 {
		tasks.Add(g.layerTask(), g.showLayers("task"))
	}
	g.p.Doc("play.yml", L(M("hosts", "h1", "gather_facts", false, "vars", g.layer("play"), "vars_files", L("vars/a.yml", "vars/b.yml"),
		"roles", L(use("top"), use(g.pick("other", "outer"))), "tasks", tasks)))
	g.p.Doc("site.yml", L(M("import_playbook", "play.yml", "vars", g.layer("import"))))
	g.p.Args = []string{"-i", "inv/hosts.yml", "site.yml", "-e", "@extra.yml", "-e", "@more.yml"}
	return g.p
}

// layerTask is a task that adds a layer.
func (g *gen) layerTask() *Map {
	name := fmt.Sprintf("v%d", g.r.IntN(layeredNames))
	switch g.r.IntN(9) {
	case 0:
		return M("set_fact", g.layer("set").Set("cacheable", g.chance(50)).Set("done", true))
	case 1:
		args := M("file", g.pick("vars/a.yml", "vars/c.yml"))
		if g.chance(30) {
			args = M("dir", "vars/dir")
		}
		g.maybe(args, 60, "hash_behaviour", g.pick("merge", "replace"))
		g.maybe(args, 20, "name", name)
		return M("include_vars", args, "vars", g.layer("include_vars"))
	case 2:
		return M("debug", M("msg", "registered"), "register", name)
	case 3:
		return M("block", L(M("block", L(g.showLayers("block")), "vars", g.layer("inner_block"))), "vars", g.layer("outer_block"))
	case 4:
		return M("include_tasks", M("file", "outer.yml", "apply", M("vars", g.layer("apply"))), "vars", g.layer("include"))
	case 5:
		return M("include_role", M("name", g.pick("outer", "top"), "public", g.chance(50)), "vars", g.layer("include_role"))
	case 6:
		return M("import_role", M("name", g.pick("outer", "top")), "vars", g.layer("import_role"))
	case 7:
		return M("add_host", g.layer("add_host").Set("name", "h1"))
	}
	return M("set_fact", M(name, fmt.Sprintf("{{ {item: %s | default(0)} }}", name)), "loop", L("x", "y"))
}

// layer defines some of the variables, with values that say where they are from.
func (g *gen) layer(from string) *Map {
	m := M()
	for i := range layeredNames {
		if g.chance(8 + i) {
			m.Set(fmt.Sprintf("v%d", i), g.layerValue(from, 2))
		}
	}
	return m
}

func (g *gen) layerValue(from string, depth int) any {
	switch n := g.r.IntN(24); {
	case depth == 0 || n == 0:
		return from
	case n == 1:
		return L(from)
	case n == 2:
		return nil
	case n == 3:
		return "{{ {'rendered': '" + from + "'} }}"
	case n == 4:
		return M(g.pick("p", "q"), 1).Set("p", 1).Set("q", 1) // equal mappings in either order
	}
	m := M(strings.ReplaceAll(from, "/", "_"), depth)
	g.maybe(m, 60, "deep", g.layerValue(from, depth-1))
	return m
}

// showLayers is a task that prints all variables, and some as hostvars has them.
func (g *gen) showLayers(from string) *Map {
	lines := L()
	for i := range layeredNames {
		lines.Add(fmt.Sprintf("v%d {{ v%[1]d | default('-') }}", i))
		if g.chance(20) {
			lines.Add(fmt.Sprintf("hostvars v%d {{ hostvars.h1.v%[1]d | default('-') }}", i))
		}
	}
	return M("debug", M("msg", lines), "vars", g.layer(from+"_task"))
}
