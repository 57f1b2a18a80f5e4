package task

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"

	"volant/actions"
	"volant/controller/change/plan/redact"
	"volant/controller/inspect/compare/evidence"
	"volant/controller/project/lang/compile"
	"volant/controller/project/lang/playbook"
	"volant/controller/project/lang/vars"
	"volant/controller/report/events"
	"volant/internal/py/value"
)

// This file makes the records of volant compare. plugins/capture makes those of ansible-core.

// comparedItem is an item with the operations that only volant compare needs.
type comparedItem struct{ *item }

// comparedTask is a task with the operations that only volant compare needs.
type comparedTask struct{ *HostTask }

// variableReads are the variables that the templates of a task have read in each stage.
type variableReads struct {
	mu    sync.Mutex
	stage string             // "" while reads do not count
	names map[[3]string]bool // the host, or "" for that of the task, the name and the stage
	// encrypted says by file whether it is a vault. unopened has those that could not be decrypted.
	encrypted, unopened map[string]bool
}

func newVariableReads(stage string) *variableReads {
	return &variableReads{stage: stage, names: map[[3]string]bool{}, encrypted: map[string]bool{}, unopened: map[string]bool{}}
}

// enter begins a stage and returns the previous one. r is nil outside volant compare.
func (r *variableReads) enter(stage string) (previous string) {
	if r == nil {
		return ""
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	previous, r.stage = r.stage, stage
	return previous
}

func (r *variableReads) add(host, name string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.stage != "" {
		r.names[[3]string{host, name, r.stage}] = true
	}
}

func (r *variableReads) list() *value.List {
	r.mu.Lock()
	defer r.mu.Unlock()
	reads := value.ListOf()
	for read := range r.names {
		reads.Items = append(reads.Items, value.Strings(read[:]...))
	}
	return reads
}

// note adds an entry to what is kept of the item.
func (it comparedItem) note(name string, v any) {
	it.used.mu.Lock()
	defer it.used.mu.Unlock()
	if it.out.call == nil {
		it.out.call = value.DictOf("checksums", value.ListOf())
	}
	it.out.call.Set(name, v)
}

// noteCall keeps what the action of an item is given, and decides how it runs.
func (it comparedItem) noteCall(ctx context.Context) {
	if it.runner.opt.Compare == nil {
		return
	}
	args := it.args.Dict.Clone()
	it.note("arguments", args)
	it.note("private", it.keywords.diffOff || redact.ReadsSecret(value.Repr(it.raw)))
	if it.Task.Include != playbook.NotInclude {
		args.Delete("apply") // the included tasks have its keywords
		return
	}
	it.reads.enter(evidence.Keywords)
	it.noteConnection(ctx)
	it.restrain()
	it.reads.enter(evidence.Action)
}

// noteChecksum adds the SHA-1 of a file that the action sends to what noteCall has kept.
func (it comparedItem) noteChecksum(sum string) {
	it.used.mu.Lock()
	defer it.used.mu.Unlock()
	if sums, ok := it.out.call.Lookup("checksums").(*value.List); ok {
		sums.Items = append(sums.Items, sum)
	}
}

// noteResult keeps whether the action would change something, before changed_when can hide that.
func (it comparedItem) noteResult(ctx context.Context, res *value.Dict) {
	if it.runner.opt.Compare != nil {
		it.note("changes", value.Truth(res.Lookup("changed")))
		it.note("one_nested_file", it.copiesOneNestedFile(ctx))
		it.note("intended", it.intendedDifference(ctx, res))
		it.reads.enter(evidence.Result)
	}
}

// noteUntil keeps whether the first attempt would be the last one.
func (it comparedItem) noteUntil(ctx context.Context, res *value.Dict, until []any) {
	if len(until) == 0 {
		until = []any{!value.Truth(res.Lookup("failed"))}
	}
	if done, err := it.Conditions(ctx, it.vars, until); err != nil {
		it.note("until", "error")
	} else {
		it.note("until", fmt.Sprint(done))
	}
}

// noteEnd keeps the stage in which the item has ended, and the machine that it works on.
func (it comparedItem) noteEnd(ctx context.Context) {
	if it.runner.opt.Compare == nil {
		return
	}
	stage := it.reads.enter("")
	switch {
	case it.loopErr != nil:
		stage = evidence.Loop
	case it.out.call.Bool("invalid_connection"): // ansible-core finds that before the action
		stage = evidence.Keywords
	}
	it.note("stage", stage)
	it.note("target", it.targetName())
	it.note("local", it.reached(ctx).Local(ctx))
	it.note("address", cmp.Or(it.connText(ctx, "ansible_host"), it.targetName()))
	it.note("delegate_facts", it.out.DelegateFacts)
	it.noteNames(ctx)
	it.reads.enter(evidence.Result)
}

// noteNames keeps the variables that an item of set_fact would set, if it has templates for their
// names. It also does so for a skipped item, which a real run may not skip.
func (it comparedItem) noteNames(ctx context.Context) {
	if actions.Short(it.Task.Resolved) != "set_fact" || !slices.Contains(evidence.MaySet(it.Task), evidence.AnyVariable) {
		return
	}
	it.reads.enter(evidence.Names)
	var names []string
	for key := range it.Task.Args.All() {
		name := value.Str(key)
		rendered, _, err := it.Scope(ctx, it.vars).Render(value.NewTemplate(name, it.Task.Pos))
		if err != nil || name == "_raw_params" || name == "_variable_params" {
			return
		}
		names = append(names, value.Str(rendered))
	}
	it.note("names", value.Strings(names...))
}

// reportToCompare passes on the record of a task, and lets the host continue after a failure that
// no block rescues, so that later tasks are compared.
func (x *HostTask) reportToCompare(o *Outcome) {
	items := o.Items
	if items == nil {
		items = []*Outcome{o}
	}
	calls, hidden := value.ListOf(), false
	for _, item := range items {
		calls.Items = append(calls.Items, cmp.Or(item.call, value.DictOf("stage", x.reads.enter(""))))
		hidden = hidden || item.Shown.NoLog
	}
	record := comparedTask{x}.describe()
	record.Update(value.DictOf("result", o.Value, "loop", o.Items != nil, "hidden", hidden, "calls", calls))
	if spec, _ := actions.Lookup(x.Task.Resolved); (o.RunOnce || spec.Once) && x.Vars != nil {
		batch, _, _ := x.Vars.Lookup("ansible_play_batch")
		record.Set("shared_with", batch)
	}
	x.runner.opt.Compare(record)
	if o.Status == events.Failed && !x.Rescuable {
		o.IgnoreErrors = true
	}
}

// metaCondition evaluates the condition of a meta task, and passes on its record.
func (x comparedTask) metaCondition(ctx context.Context, v *vars.Context, conditions []any) (bool, error) {
	x.reads = newVariableReads(evidence.Condition)
	holds, err := x.Conditions(ctx, v, conditions)
	if err == nil {
		ReportMeta(x.HostTask, holds)
	}
	return holds, err
}

// ReportMeta passes the record of a meta task to volant compare. holds is the value of its
// condition.
func ReportMeta(x *HostTask, holds bool) {
	if x.Task.Implicit {
		return
	}
	result := value.NewDict(0)
	if !holds {
		result = value.DictOf("skipped", true, "false_condition", nil)
	}
	record := comparedTask{x}.describe()
	record.Update(value.DictOf("result", result, "meta", x.Task.Meta()))
	x.runner.opt.Compare(record)
}

// describe returns the part of a record about the task, what it has read, and what
// decides whether the host reaches it.
func (x comparedTask) describe() *value.Dict {
	t := x.Task
	path := evidence.Path(t.Pos)
	if t.Pos.File == "" {
		path = evidence.Path(x.play.Pos)
	}
	var includes []string
	for _, include := range t.Includes() {
		includes = append(includes, evidence.Path(include.Pos))
	}
	readOnly, _ := compile.ReadOnly(t)
	record := value.DictOf(
		"host", x.Host, "path", path, "name", t.Title(t.RawName(), true), "action", t.ActionName(),
		"registers", len(t.RegisteredNames()) > 0, "registered", value.Strings(t.RegisteredNames()...), "may_set", value.Strings(evidence.MaySet(t)...),
		"reads_only", readOnly, "includes", value.Strings(includes...), "rescuable", x.Rescuable, "in_rescue", inRescue(x.Step),
		"play", evidence.Path(x.play.Pos), "play_templates", x.playTemplates(), "is_handler", t.Handler, "notified_by", value.Strings(x.handlerNames()...),
	)
	if x.reads != nil {
		record.Set("reads", x.reads.list())
		record.Set("unopened_vaults", value.Strings(x.reads.unopenedVaults()...))
	}
	return record
}

// playTemplates returns the templates that decide which hosts the play runs on, and when it stops.
func (x comparedTask) playTemplates() string {
	templates := value.ListOf()
	for _, k := range []playbook.Keyword{playbook.Hosts, playbook.Serial, playbook.MaxFailPercentage, playbook.GatherFacts} {
		if v := x.play.Keywords.Value(k); hasTemplate(v) {
			templates.Items = append(templates.Items, v)
		}
	}
	return value.Repr(playbook.Plain(templates))
}

// handlerNames returns the names that notify the task. There are none unless it is a handler that
// no other handler has included.
func (x comparedTask) handlerNames() []string {
	t := x.Task
	included := slices.ContainsFunc(t.Includes(), func(outer *playbook.Task) bool {
		return outer.Handler && (outer.Include == playbook.IncludeTasks || outer.Include == playbook.IncludeRole)
	})
	if !t.Handler || included {
		return nil
	}
	name := t.RawName()
	if x.Shown != nil {
		name = cmp.Or(x.Shown.Bare, name)
	}
	return append([]string{name, t.Title(name, true), t.Title(name, false)}, t.Listen...)
}

// inRescue reports whether a step is in a rescue section, at any depth.
func inRescue(step *compile.Step) bool {
	found := step.Part == compile.InRescue
	for span := step.Span; span != nil; span = span.Parent {
		found = found || span.Part == compile.InRescue
	}
	return found
}
