package compare

import (
	"slices"
	"strings"

	"volant/internal/py/pyjson"
	"volant/internal/py/value"
)

// The kinds of difference. All but KindFlow are keys of an item's view.
const (
	KindFlow      = "flow"
	KindLoop      = "loop"
	KindKeywords  = "keywords"
	KindArguments = "arguments"
	KindStatus    = "status"
	KindContent   = "content"
	KindFacts     = "facts"
	KindResult    = "result"
)

// The reasons why a result is not compared in full.
const (
	reasonCheckMode   = "Check mode skips the task. Its arguments were compared."
	reasonStrict      = "The task would ignore check mode or pause, so it did not run. Its arguments were compared."
	reasonDepends     = "The task uses the result of a task that did not run."
	reasonCondition   = "The condition of the task reads ansible_check_mode."
	reasonGroups      = "The task may put hosts that were left out into other groups. Use --limit all."
	reasonFailed      = "The task fails under both engines."
	reasonUnreachable = "The host is unreachable."
	reasonVaries      = "A value differs between two runs of Volant."
	reasonUnreadable  = "A value cannot be represented in JSON."
	reasonEnded       = "The run of one engine ended before this task."
)

// view is the part of a record that is compared.
type view struct {
	status string
	loop   bool
	// aborted says that a loop has failed without the results of its items.
	aborted bool
	skips   bool          // a condition has skipped the task or an item
	items   []*value.Dict // by kind; a task without a loop has one
	// gap is the reason why equal views do not show that the task does the same.
	gap     string
	hidden  bool // the task has no_log
	private bool // the task has diff: false, or reads a variable that is named like a secret
	// exact says that the result is made on the controller, so that it has the same keys in every version.
	exact      bool
	sendsFiles bool   // the controller makes the content, so a status depends on more than the module
	message    string // of a failure
}

var (
	// controllerActions return what the playbook computes.
	controllerActions = []string{"debug", "include_vars", "set_fact"}
	// commandActions take their command as cmd or as the free-form argument.
	commandActions = []string{"command", "raw", "script", "shell"}
	// ignoredArguments are, by action, arguments that the action renders itself or whose effect is its result.
	ignoredArguments = map[string][]string{"assert": {"that"}, "debug": {"var"}}
	// unorderedFacts are sets in ansible-core, so their order varies.
	unorderedFacts = []string{"ansible_interfaces", "ansible_virtualization_tech_guest", "ansible_virtualization_tech_host"}
	// ignoredResults are compared as another kind, or describe the execution and not its outcome.
	ignoredResults = strings.Fields(`ansible_facts ansible_index_var ansible_loop ansible_loop_var ansible_parsed attempts changed delta deprecations diff end
		exception failed failed_when_result changed_when_result invocation skipped start warnings`)
)

func (r *record) view() *view {
	decoded, _ := pyjson.Decode(r.encoded) // it was decoded or encoded before
	d := dict(decoded)
	result := dict(d.Lookup("result"))
	v := &view{status: r.status(result), loop: d.Bool("loop"), hidden: d.Bool("hidden"), exact: slices.Contains(controllerActions, r.action)}
	v.sendsFiles = r.sendsFiles()
	if d.Bool("unreadable") {
		v.gap = reasonUnreadable
		return v
	}
	results, calls := []any{result}, list(d, "calls")
	if v.loop {
		results = list(result, "results")
	}
	if v.status == "failed" && len(results) == 0 { // before 2.19, an invalid item ends the loop
		v.gap, v.aborted, v.message = reasonFailed, true, text(result, "msg")
	}
	for i, res := range results {
		call := value.NewDict(0)
		if i < len(calls) {
			call = dict(calls[i])
		}
		v.addItem(r, dict(res), call, d.Bool("registers"))
	}
	switch {
	case v.gap == reasonUnreachable:
	case d.Bool("depends") || r.depends:
		v.gap = reasonDepends
	case v.gap == "" && v.skips && slices.Contains(r.reads, variable{r.host, "ansible_check_mode"}):
		v.gap = reasonCondition
	}
	return v
}

// markDependents marks the tasks that read a variable from a task that did not run, directly or through other tasks.
func (r *Run) markDependents() {
	unknown := map[variable]bool{}
	for _, rec := range r.records {
		rec.depends = slices.ContainsFunc(rec.reads, func(v variable) bool {
			ownResult := rec.action != "set_fact" && slices.Contains(rec.sets, v) // as in changed_when
			return unknown[v] && !ownResult
		})
		if len(rec.sets) == 0 {
			continue
		}
		skipped := slices.Contains([]string{reasonCheckMode, reasonStrict, reasonDepends, reasonCondition}, rec.view().gap)
		for _, v := range rec.sets {
			unknown[v] = skipped
		}
	}
}

func (r *record) sendsFiles() bool { return r.action == "copy" || r.action == "template" }

func (r *record) status(result *value.Dict) string {
	for _, status := range []string{"unreachable", "failed", "skipped"} {
		if value.Truth(result.Lookup(status)) {
			return status
		}
	}
	if value.Truth(result.Lookup("changed")) && r.action != "add_host" && r.action != "group_by" { // their strategy decides
		return "changed"
	}
	return "ok"
}

func (v *view) addItem(r *record, result, call *value.Dict, registers bool) {
	item, status := value.NewDict(8), r.status(result)
	v.items = append(v.items, item)
	v.private = v.private || call.Bool("private")
	if v.loop {
		name := text(result, "ansible_loop_var")
		item.Set(KindLoop, result.Lookup(name))
		result.Delete(name)
		result.Delete(text(result, "ansible_index_var"))
	}
	arguments, called := call.Lookup("arguments").(*value.Dict)
	v.skips = v.skips || status == "skipped" && !called
	if called && r.action != "set_fact" && !slices.Contains(implicitActions, r.action) {
		for _, name := range ignoredArguments[r.action] {
			arguments.Delete(name)
		}
		if command, ok := arguments.Get("cmd"); ok && !arguments.Has("_raw_params") && slices.Contains(commandActions, r.action) {
			arguments.Delete("cmd") // as older versions do
			arguments.Set("_raw_params", command)
		}
		item.Set(KindKeywords, value.DictOf(
			"delegate_to", call.Lookup("delegate_to"), "environment", call.Lookup("environment"), "become_user", call.Lookup("become_user")))
		item.Set(KindArguments, arguments)
	}
	item.Set(KindStatus, status)
	switch {
	case status == "unreachable":
		v.gap, v.message = reasonUnreachable, text(result, "msg")
	case status == "failed":
		v.gap, v.message = reasonFailed, text(result, "msg")
	case status == "skipped" && call.Bool("not_evaluated") && v.gap == "":
		v.gap = reasonStrict
	case status == "skipped" && called && v.gap == "" && !v.exact:
		v.gap = reasonCheckMode
	}
	if status != "ok" && status != "changed" {
		return
	}
	if status == "changed" {
		item.Set(KindContent, r.content(result, call))
	}
	facts := dict(result.Lookup("ansible_facts"))
	facts.Delete("discovered_interpreter_python") // whichever module runs first returns it
	for _, name := range unorderedFacts {
		slices.SortFunc(list(facts, name), func(a, b any) int { return strings.Compare(value.Str(a), value.Str(b)) })
	}
	item.Set(KindFacts, facts)
	if called && (registers || r.action == "debug") {
		for _, name := range result.Keys() {
			if s := value.Str(name); strings.HasPrefix(s, "_ansible_") || slices.Contains(ignoredResults, s) {
				result.Delete(name)
			}
		}
		item.Set(KindResult, result)
	}
}

// content returns what a task would write: the new side of its diffs, and the checksums of its files.
func (r *record) content(result, call *value.Dict) *value.Dict {
	diffs := list(result, "diff")
	if one, ok := result.Lookup("diff").(*value.Dict); ok {
		diffs = []any{one}
	}
	var sides []any
	for _, diff := range diffs {
		for _, name := range []string{"after", "prepared"} {
			if side := dict(diff).Lookup(name); value.Truth(side) {
				sides = append(sides, side)
			}
		}
	}
	content := value.DictOf("diff", value.ListOf(sides...))
	if len(sides) == 1 {
		content.Set("diff", sides[0])
	}
	if r.sendsFiles() {
		var sums []string
		for _, sum := range list(call, "checksums") {
			sums = append(sums, value.Str(sum))
		}
		slices.Sort(sums)
		content.Set("checksum", strings.Join(slices.Compact(sums), " "))
	}
	return content
}
