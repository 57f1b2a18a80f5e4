package main

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"volant/actions"
	"volant/controller/callbacks"
	"volant/controller/lang/playbook"
	"volant/controller/lang/template"
	"volant/controller/run"
	"volant/hostagent/modules"
)

// compatibilityText is written from the tables that the engine itself uses.
func compatibilityText(w io.Writer) {
	fmt.Fprint(w, "## Tables\n\nWritten from the tables the engine itself uses.\n")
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
	table(w, "Keywords of playbooks", "keyword", "on", "differs")
	for _, r := range playbook.Rows() {
		row(w, code(r.Name), strings.Join(r.On, ", "), r.Differs)
	}
	row(w, "`with_LOOKUP`", "task, handler", "any lookup of the table below")
	row(w, "`local_action`", "task, handler", "")
}

func actionTable(w io.Writer) {
	table(w, "Actions", "action", "runs on", "")
	for _, name := range actions.Names() {
		spec, _ := actions.Lookup(name)
		where, note := "host", ""
		if spec.Controller {
			where = "controller"
		}
		if spec.Once {
			note = "once for all hosts"
		}
		row(w, code(name), where, note)
	}
	for _, name := range []string{"import_playbook", "import_role", "import_tasks", "include_role", "include_tasks", "meta"} {
		row(w, code(name), "controller", "statement of the language")
	}
	fmt.Fprint(w, "\nEvery other module of ansible-core, of an installed collection, of a role or of the project runs through the same\n"+
		"action the reference has for it (`normal`), natively where the next table says so, else as the Python file it is.\n")
}

func nativeTable(w io.Writer) {
	table(w, "Native modules", "module", "natively", "handed back to the Python module")
	for _, name := range slices.Sorted(maps.Keys(modules.Table)) {
		c := modules.Coverage[name]
		row(w, code(name), c.Native, c.Back)
	}
	fmt.Fprint(w, "\nA native module stands in only for ansible-core's own file: a module of that name in `library/`, in a role or in a\n"+
		"collection always runs in Python. Handing back happens before anything is changed; the result is the Python module's.\n")
}

func pluginTables(w io.Writer) {
	table(w, "Plugins of other kinds", "kind", "there are", "of the reference not")
	row(w, "callback", codes(callbacks.ForStdout)+"; beside one of them "+codes(callbacks.Notifiers)+"; all others are Python plugins", "")
	row(w, "connection", codes(run.Connections)+"; `chroot`, `docker`, `podman` and `volant.command` (whose `volant_command` is any program that runs a command line there) run the agent in a pipe; `volant.relay` is for [hosts that nobody can reach](../outbound-agents.md); those between are reached through SSH and the agent; all others, of ansible-core, collections and projects, run in ansible-core itself on the controller, which is slower", "")
	row(w, "become", codes(run.Becomes)+"; all others are [Python plugins](plugins.md#become-plugins)", "")
	row(w, "strategy", codes(run.Strategies)+"; Mitogen's `mitogen`, `mitogen_linear`, `mitogen_free` and `mitogen_host_pinned` mean these, and one in Python that derives from one of them runs as that one", "")
	row(w, "cache", codes(run.Caches)+"; all others are Python plugins", "")
	row(w, "inventory", codes([]string{"advanced_host_list", "auto", "constructed", "generator", "host_list", "ini", "script", "toml", "yaml"}), "")
	row(w, "vars", code("host_group_vars"), "")
	row(w, "shell", codes(run.Shells)+"; a host with another shell [gets no agent](plugins.md#hosts-without-an-agent)", "")
	fmt.Fprint(w, "\n[Plugins in Python](plugins.md) tells how those of projects, roles and collections run.\n")
}

func codes(list []string) string {
	out := make([]string, len(list))
	for i, s := range list {
		out[i] = code(s)
	}
	return strings.Join(out, ", ")
}

func templateTables(w io.Writer) {
	titles := map[string]string{"filter": "Filters", "lookup": "Lookups", "test": "Tests"}
	kind := ""
	var same []string
	flush := func() {
		if len(same) > 0 {
			fmt.Fprintf(w, "\nAs in the reference: %s.\n", codes(same))
		}
		same = nil
	}
	for _, r := range template.Compatibility(template.Reference()) {
		if r.Kind != kind {
			flush()
			kind = r.Kind
			table(w, titles[kind], kind, "here", "differs")
		}
		switch {
		case !r.Ours:
			row(w, code(r.Name), "no", r.Differs)
		case r.Differs != "":
			row(w, code(r.Name), "yes", r.Differs)
		default:
			same = append(same, r.Name)
		}
	}
	flush()
}

func yes(b bool) string {
	if b {
		return "yes"
	}
	return ""
}
