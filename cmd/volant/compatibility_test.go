package main

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"volant/actions"
	"volant/controller/engine/run"
	"volant/controller/project/lang/playbook"
	"volant/controller/project/lang/template"
	"volant/controller/report/callbacks"
	"volant/hostagent/modules"
	"volant/hostagent/modules/unchanged"
)

// compatibilityText is written from the tables that the engine itself uses.
func compatibilityText(w io.Writer) {
	fmt.Fprint(w, "## Supported features\n\nThis section is generated from the source code.\n")
	playbookTable(w)
	actionTable(w)
	nativeTable(w)
	pluginTables(w)
	templateTables(w)
}

func table(w io.Writer, title string, columns ...string) {
	fmt.Fprintf(w, "\n### %s\n\n| %s |\n|%s\n", title, strings.Join(columns, " | "), strings.Repeat(" --- |", len(columns)))
}

func row(w io.Writer, cells ...string) {
	for i := range cells {
		cells[i] = strings.ReplaceAll(cells[i], "|", `\|`)
	}
	fmt.Fprintf(w, "| %s |\n", strings.Join(cells, " | "))
}

func code(s string) string { return "`" + s + "`" }

func playbookTable(w io.Writer) {
	var same []string
	table(w, "Playbook keywords", "keyword", "difference")
	for _, r := range playbook.Rows() {
		if r.Differs == "" {
			same = append(same, r.Name)
		} else {
			row(w, code(r.Name), r.Differs)
		}
	}
	same = append(same, "local_action", "with_LOOKUP")
	slices.Sort(same)
	fmt.Fprintf(w, "\nThese keywords behave as in ansible-core: %s.\n", codes(same))
}

func actionTable(w io.Writer) {
	var host, controller, once []string
	for _, name := range actions.Names() {
		spec, _ := actions.Lookup(name)
		if spec.Controller {
			controller = append(controller, name)
		} else {
			host = append(host, name)
		}
		if spec.Once {
			once = append(once, name)
		}
	}
	statements := []string{"import_playbook", "import_role", "import_tasks", "include_role", "include_tasks", "meta"}
	fmt.Fprintf(w, "\n### Actions\n\n- Run on the host: %s.\n- Run on the controller: %s.\n- Run once for all hosts: %s.\n- Part of the playbook language: %s.\n",
		codes(host), codes(controller), codes(once), codes(statements))
	fmt.Fprint(w, "\nAs in ansible-core, other modules use the `normal` action, whether they come from ansible-core, a collection, a role or the project.\n"+
		"They run natively if the next section lists them, and otherwise in Python, unmodified.\n")
}

func nativeTable(w io.Writer) {
	fmt.Fprint(w, "\n### Native modules\n\n")
	fmt.Fprintf(w, "%s.\n\n", codes(slices.Sorted(maps.Keys(modules.Table))))
	fmt.Fprint(w, "For [some arguments and hosts](../develop/native-modules.md), they fall back to Python. `--profile` gives the reason.\n")
	fmt.Fprintf(w, "\nThese run natively only if there is nothing to change, and need Python 3.9 or newer on the host even then: %s.\n", codes(slices.Sorted(maps.Keys(unchanged.Table()))))
	fmt.Fprint(w, "\nA native module replaces only the original module. One with the same name in `library/`, a role or another collection always runs in Python.\n"+
		"The fallback happens before anything is changed, and the task returns the Python module's result.\n")
}

// coverageText is the generated part of docs/develop/native-modules.md.
func coverageText(w io.Writer) {
	for _, name := range slices.Sorted(maps.Keys(modules.Coverage)) {
		c := modules.Coverage[name]
		fmt.Fprintf(w, "- %s\n    - Native: %s.\n", code(name), c.Native)
		if c.Back != "" {
			fmt.Fprintf(w, "    - Falls back to Python for: %s.\n", c.Back)
		}
	}
}

func pluginTables(w io.Writer) {
	table(w, "Other plugins", "type", "built in", "notes")
	row(w, "callback", "stdout: "+codes(callbacks.ForStdout)+"; additional: "+codes(callbacks.Notifiers), "Others run as Python plugins.")
	row(w, "connection", codes(run.Connections), "Others run in ansible-core on the controller, which is slower.")
	row(w, "become", codes(run.Becomes), "Others run as [Python plugins](plugins.md#become-plugins).")
	row(w, "strategy", codes(run.Strategies), "Mitogen's `mitogen`, `mitogen_linear`, `mitogen_free` and `mitogen_host_pinned` are aliases of these. "+
		"A Python strategy is refused, unless it only renames a built-in one.")
	row(w, "cache", codes(run.Caches), "Others run as Python plugins.")
	row(w, "inventory", codes([]string{"advanced_host_list", "auto", "constructed", "generator", "host_list", "ini", "script", "toml", "yaml"}), "Others run as Python plugins.")
	row(w, "vars", code("host_group_vars"), "")
	row(w, "shell", codes(run.Shells), "A host with another shell [gets no agent](plugins.md#hosts-without-an-agent).")
	fmt.Fprint(w, "\nThe SSH connections and `volant` use SSH and the agent. Those of [containers and pods](hosts.md#containers-and-pods) run the agent over a pipe.\n"+
		"`volant.relay` is for [outbound agents](../outbound-agents.md).\n")
	fmt.Fprint(w, "\n[Python plugins](plugins.md) describes how the plugins of projects, roles and collections run.\n")
}

func codes(list []string) string {
	out := make([]string, len(list))
	for i, s := range list {
		out[i] = code(s)
	}
	return strings.Join(out, ", ")
}

func templateTables(w io.Writer) {
	rows := template.Compatibility(template.Reference())
	for _, kind := range []struct{ name, title string }{{"filter", "Filters"}, {"lookup", "Lookups"}, {"test", "Tests"}} {
		var same []string
		var different strings.Builder
		for _, r := range rows {
			switch {
			case r.Kind != kind.name:
			case !r.Ours:
				row(&different, code(r.Name), strings.TrimSuffix("not supported; "+r.Differs, "; "))
			case r.Differs != "":
				row(&different, code(r.Name), r.Differs)
			default:
				same = append(same, r.Name)
			}
		}
		if different.Len() > 0 {
			table(w, kind.title, kind.name, "difference")
			fmt.Fprint(w, different.String())
		} else {
			fmt.Fprintf(w, "\n### %s\n", kind.title)
		}
		fmt.Fprintf(w, "\nThese %ss behave as in ansible-core: %s.\n", kind.name, codes(same))
	}
}

func yes(b bool) string {
	if b {
		return "yes"
	}
	return ""
}
