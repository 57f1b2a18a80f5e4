package compare

import (
	"cmp"
	"slices"
	"strings"

	"volant/controller/inspect/compare/evidence"
	"volant/controller/project/lang/template"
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

// view is the part of a record that is compared.
type view struct {
	status string
	loop   bool
	// aborted says that a loop has failed without the results of its items. It has one ending then.
	aborted    bool
	unreadable bool
	items      []*value.Dict // by kind; a task without a loop has one
	endings    []ending      // of the items
	facts      []string      // the names of the facts and variables that it returns
	all        *value.Dict   // the record
	hidden     bool          // the task has no_log
	private    bool          // the task has diff: false, or reads a secret or a variable named like one
	// exact says that the result is made on the controller, so that it has the same keys in every version.
	exact      bool
	sendsFiles bool   // the controller makes the content, so a status depends on more than the module
	message    string // of a failure
	// lacksContent says that neither a checksum nor a diff shows what an item would write.
	lacksContent bool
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
	v := &view{status: r.status(result), loop: d.Bool("loop"), hidden: d.Bool("hidden"), exact: slices.Contains(controllerActions, r.action), all: d}
	v.sendsFiles, v.unreadable = r.sendsFiles(), d.Bool("unreadable")
	results, calls := []any{result}, d.Lookup("calls")
	if v.loop {
		results = list(result, "results")
	}
	if v.status == "failed" && len(results) == 0 { // before 2.19, an invalid item ends the loop
		last := element(calls, max(0, len(list(d, "calls"))-1))
		v.aborted, v.endings = true, []ending{r.ending(result, dict(last))}
	}
	for i, res := range results {
		v.addItem(r, dict(res), dict(element(calls, i)), d.Bool("registers"))
	}
	v.message = v.failure().message
	return v
}

// failure returns the first ending that is a failure, or the zero value.
func (v *view) failure() ending {
	if i := slices.IndexFunc(v.endings, func(e ending) bool { return e.failure != "" }); i >= 0 {
		return v.endings[i]
	}
	return ending{}
}

// gap returns why equal views do not show that the task does the same, or "" if they do.
func (v *view) gap() gapReason {
	switch {
	case v.unreadable || len(v.endings) == 0:
		return reasonUnreadable
	case v.failure().failure != "":
		return v.failure().gap()
	}
	for _, e := range v.endings {
		if gap := e.gap(); gap != noGap {
			return gap
		}
	}
	return noGap
}

// read is a name that a template has read in a stage of a task.
type read struct {
	variable
	stage string
}

// reads returns what a task of Volant on a host has read, in a stable order.
func (v *view) reads(host string) []read {
	var reads []read
	for _, r := range list(v.all, "reads") {
		reads = append(reads, read{variable{cmp.Or(value.Str(element(r, 0)), host), value.Str(element(r, 1))}, value.Str(element(r, 2))})
	}
	slices.SortFunc(reads, func(a, b read) int { return cmp.Or(strings.Compare(a.name, b.name), strings.Compare(a.host, b.host)) })
	return reads
}

// hasRandomKeyword reports whether a keyword of a task of Volant has used the time or a random
// value. Such a task never counts as the same.
func (v *view) hasRandomKeyword(host string) bool {
	return slices.Contains(v.reads(host), read{variable{host, template.Unrepeatable}, evidence.Keywords})
}

// sets reports whether the task registers a variable, or returns it as a fact.
func (v *view) sets(name string) bool {
	return slices.Contains(texts(v.all, "registered"), name) || slices.Contains(v.facts, name) || slices.Contains(v.facts, strings.TrimPrefix(name, "ansible_"))
}

// sourceFiles returns the files of the controller that the engine itself interprets for the task.
func (v *view) sourceFiles(r *record) []string {
	if r.action != "template" && r.action != "include_vars" && r.action != "include_tasks" {
		return nil
	}
	var files []string
	for _, e := range v.endings {
		args := dict(e.call.Lookup("arguments"))
		files = append(files, cmp.Or(text(args, "src"), text(args, "file"), text(args, "_raw_params")))
	}
	return files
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
	item, e := value.NewDict(8), r.ending(result, call)
	status := e.status
	v.items = append(v.items, item)
	v.private = v.private || call.Bool("private")
	if v.loop {
		name := text(result, "ansible_loop_var")
		item.Set(KindLoop, result.Lookup(name))
		result.Delete(name)
		result.Delete(text(result, "ansible_index_var"))
	}
	if reported, ok := call.Lookup("keywords").(*value.Dict); ok && call.Has("arguments") {
		keywords, complete := keywordValues(reported)
		item.Set(KindKeywords, keywords)
		e.incomplete = !complete
	} else {
		e.incomplete = !e.passedOver() && !r.isInclude() && r.action != "meta"
	}
	v.endings = append(v.endings, e)
	arguments, called := call.Lookup("arguments").(*value.Dict)
	if called && !slices.Contains(implicitActions, r.action) {
		item.Set(KindArguments, r.comparedArguments(arguments))
	}
	item.Set(KindStatus, status)
	if status != "skipped" && e.stage == evidence.Result {
		content, complete := r.content(result, e)
		item.Set(KindContent, content)
		v.lacksContent = v.lacksContent || !complete
	}
	if status != "ok" && status != "changed" {
		return
	}
	facts := dict(result.Lookup("ansible_facts"))
	facts.Delete("discovered_interpreter_python") // whichever module runs first returns it
	for name := range facts.All() {
		v.facts = append(v.facts, value.Str(name))
	}
	for _, name := range unorderedFacts {
		slices.SortFunc(list(facts, name), func(a, b any) int { return strings.Compare(value.Str(a), value.Str(b)) })
	}
	item.Set(KindFacts, facts)
	printsResult := r.action == "debug" || r.action == "assert"
	if called && !r.isInclude() && (registers || printsResult) {
		for _, name := range result.Keys() {
			if s := value.Str(name); strings.HasPrefix(s, "_ansible_") || slices.Contains(ignoredResults, s) {
				result.Delete(name)
			}
		}
		if slices.Contains(unitActions, r.action) {
			sortDependencies(dict(result.Lookup("status")))
		}
		item.Set(KindResult, result)
	}
}

// comparedArguments returns the arguments of an item in the form that all versions share.
func (r *record) comparedArguments(given *value.Dict) *value.Dict {
	if r.action == "set_fact" { // the others are compared as its facts
		return value.DictOf("cacheable", given.Lookup("cacheable"))
	}
	arguments := given.Clone()
	for _, name := range ignoredArguments[r.action] {
		arguments.Delete(name)
	}
	if command, ok := arguments.Get("cmd"); ok && !arguments.Has("_raw_params") && r.isCommand() {
		arguments.Delete("cmd") // as older versions do
		arguments.Set("_raw_params", command)
	}
	return arguments
}
