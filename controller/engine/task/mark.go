package task

import (
	"slices"
	"strings"

	"volant/actions"
	"volant/controller/project/lang/playbook"
	"volant/controller/project/lang/template"
	"volant/controller/project/secrecy"
	"volant/controller/project/usererr"
	"volant/controller/report/events"
	"volant/internal/py/value"
)

// readers follow the secrets of a HostTask.
type readers struct {
	current *secrecy.Reader // one of the others; nil before the task runs
	// An item starts with what the loop has read.
	task, item secrecy.Reader
	// A condition has its own, since it gives only true or false. Most tasks have none.
	condition *secrecy.Reader
}

// unwatched is the Reader of the variables of the connection, which are no part of a result.
var unwatched secrecy.Reader

// beginTask makes the Reader of the task the current one.
func (r *readers) beginTask(t *secrecy.Tracker) {
	r.task = t.Reader()
	r.current = &r.task
}

// beginItem makes a new Reader for an item the current one.
func (r *readers) beginItem() {
	r.item = r.task.Child()
	r.current = &r.item
}

// beginCondition makes the Reader of a condition the current one. It returns the argument for
// endCondition.
func (r *readers) beginCondition() *secrecy.Reader {
	outer := r.current
	if outer != nil {
		if r.condition == nil {
			r.condition = new(secrecy.Reader)
		}
		*r.condition = outer.Child()
		r.current = r.condition
	}
	return outer
}

// endCondition forgets what a condition has read, unless its error may quote that.
func (r *readers) endCondition(outer *secrecy.Reader, err error) {
	r.current = outer
	if err != nil && outer != nil {
		outer.Adopt(new(*r.condition))
	}
}

// programs are the actions that run a program which the playbook chooses.
var programs = map[string]bool{"command": true, "expect": true, "raw": true, "script": true, "shell": true}

// runsProgram reports whether the item runs a command, or a module or action of the project.
func (it *item) runsProgram() bool {
	return programs[actions.Short(it.resolved)] || it.isOwnPlugin()
}

func (it *item) isOwnPlugin() bool {
	name, isLegacy := strings.CutPrefix(it.resolved, "ansible.legacy.")
	return (isLegacy || !strings.Contains(name, ".")) && name != "" && !programs[name]
}

// given returns what the item's module gets: its arguments and its environment.
func (it *item) given() value.Tuple {
	given := value.Tuple{it.args.Dict}
	if it.keywords != nil && it.host != nil && !actsOnController(it.resolved) {
		for _, variable := range it.keywords.environment {
			given = append(given, variable.Value)
		}
	}
	return given
}

func actsOnController(resolved string) bool {
	spec, ok := actions.Lookup(resolved)
	return ok && spec.Controller
}

// mark decides whether the item's result may reveal a secret. It is the only place that does.
// res is nil while there is no result.
func (it *item) mark(res *value.Dict) *secrecy.Mark {
	reader := it.readers.current
	reason := secrecy.None
	if reader.Suspects() {
		var loopValue any
		if it.position != nil {
			loopValue = it.position.value
		}
		reason = reader.Judge(it.given(), res, loopValue, it.messages(res))
	}
	if it.readsMarkedFile() {
		reason = max(reason, secrecy.Inherited)
	}
	ranProgram := res != nil && it.host != nil && !it.runner.opt.Masker.IsEmpty() && it.runsProgram()
	if reason == secrecy.None && ranProgram && it.runner.Secrets().Reveals(it.given(), it.output(res)) {
		reason = secrecy.Program
	}
	if reason == secrecy.None {
		return nil
	}

	m := &secrecy.Mark{Reason: reason, Paths: value.NewDict(0)}
	fromLoop := it.readers.task.Transformations() > 0
	for key, v := range it.args.Dict.All() {
		name := value.Str(key)
		if !secrecy.Destinations[name] || actsOnController(it.resolved) {
			continue
		}
		written, isOwn := it.Task.Args.Get(name) // else it is from module_defaults or a template for all arguments
		_, isLiteral := template.Constant(written)
		transformed := it.args.Transformed[name] || fromLoop || (!isOwn && reason == secrecy.Transformed)
		if !isLiteral && (transformed || reader.Finds(v) != secrecy.None) {
			m.SecretPath = true
		} else {
			m.Paths.Set(name, v)
		}
	}
	return m
}

// labelMark returns the mark that the label of a loop's item causes, or nil.
func (x *HostTask) labelMark(label any) *secrecy.Mark {
	if reason := x.readers.current.Judge(label); reason != secrecy.None {
		return &secrecy.Mark{Reason: reason}
	}
	return nil
}

// markLabel completes the mark of an item once its result has the loop's variables.
func (x *HostTask) markLabel(o *Outcome) {
	if !o.Mark.HidesArguments() {
		o.Mark = o.Mark.Or(x.labelMark(o.Value.Lookup("_ansible_item_label")))
	}
	x.runner.passOnMark(x.Task, o, x.readers.current)
}

// markProjections marks the variables of the mapping form of register.
func (x *HostTask) markProjections(o *Outcome) {
	hidden := o.Mark != nil || o.Value.Bool("_ansible_no_log")
	for _, v := range o.Projections {
		if hidden || x.readers.current.Judge(v.Value) != secrecy.None {
			x.runner.Secrets().MarkPassword(v.Name, v.Value)
		}
	}
}

// Stored returns the values of an outcome that later tasks can read. t is its task.
func (o *Outcome) Stored(t *events.Task) any {
	if t.Register != "" || len(o.Projections) > 0 {
		return o.Value
	}
	if action := actions.Short(t.Action); action == "setup" || action == "gather_facts" { // they are large
		return nil
	}
	var values value.Tuple
	for _, variables := range o.variablesSet() {
		values = append(values, variables)
	}
	return values
}

// messages returns the texts of the item's errors and warnings.
func (it *item) messages(res *value.Dict) (texts value.Tuple) {
	add := func(err error) {
		for depth := 0; err != nil && depth < maxCauses; depth++ {
			texts = append(texts, err.Error())
			e, ok := err.(*usererr.Error) //nolint:errorlint // each link has its own excerpt
			if !ok {
				return
			}
			texts, err = append(texts, e.Excerpt, e.Help), e.Cause
		}
	}
	add(it.out.Err)
	if failure, ok := res.Lookup("exception").(*moduleError); ok {
		add(failure.err)
	}
	for _, w := range slices.Concat(it.warnings, it.out.Warnings) {
		texts = append(texts, w.Msg, w.Excerpt)
		add(w.Cause)
	}
	return texts
}

// output returns the parts of a result that the program has chosen.
func (it *item) output(res *value.Dict) any {
	if start, ok := res.Get("start"); ok && start == nil { // creates or removes has skipped the command
		return nil
	}
	if !it.isOwnPlugin() {
		return value.Tuple{res.Lookup("stdout"), res.Lookup("stderr")}
	}
	var parts value.Tuple
	for key, v := range res.All() {
		name := value.Str(key)
		ofEngine := name == "invocation" || name == "rc" || name == "attempts" || strings.HasPrefix(name, "_ansible_")
		if !ofEngine && (name != "ansible_facts" || !onlyInterpreter(v)) {
			parts = append(parts, v)
		}
	}
	return parts
}

// onlyInterpreter reports whether facts have nothing but the Python that was discovered.
func onlyInterpreter(v any) bool {
	facts, _ := v.(*value.Dict)
	return facts.Len() == 1 && facts.Has("discovered_interpreter_python")
}

// noteOwnSecrets notes the secrets that an action has obtained by itself, and not from a template.
func (it *item) noteOwnSecrets(res *value.Dict) {
	switch actions.Short(it.resolved) {
	case "include_vars", "set_fact":
		it.readers.current.Variable("", res.Lookup("ansible_facts"), false)
	case "pause":
		echo, isGiven := playbook.ToBool(it.args.Dict.Lookup("echo"))
		if isGiven && !echo {
			input, _ := res.Str("user_input")
			it.readers.current.Password(input)
		}
	}
}

// markedOutcome returns the outcome of an attempt or a poll, for an event.
func (it *item) markedOutcome(res *value.Dict, status events.Status) *events.Outcome {
	return &events.Outcome{Value: res, Status: status, Args: it.args.Dict, Mark: it.mark(res)}
}

// Secrets returns what the tasks of the run share to mark results. It may be nil.
func (r *Runner) Secrets() *secrecy.Tracker {
	if r.opt.Engine == nil {
		return nil
	}
	return r.opt.Engine.Secrets()
}

// PassOnMark marks the variables that an item of t sets, if it is marked or has no_log. The
// strategy calls it for the outcomes of a resumed run.
func (r *Runner) PassOnMark(t *playbook.Task, o *Outcome) { r.passOnMark(t, o, nil) }

// passOnMark is PassOnMark with the item's Reader, which may be nil.
func (r *Runner) passOnMark(t *playbook.Task, o *Outcome, reader *secrecy.Reader) {
	tracker := r.Secrets()
	if tracker == nil || (o.Mark == nil && !o.Shown.NoLog) {
		return
	}
	// A long password that a task with no_log has set needs no mark, since it is masked.
	counts := tracker.Uncovered
	if o.Mark != nil && o.Mark.Reason == secrecy.Transformed {
		counts = nil
	}
	for _, name := range t.RegisteredNames() {
		tracker.MarkVariable(name, o.Value, counts)
	}
	for _, v := range o.Projections {
		tracker.MarkVariable(v.Name, v.Value, counts)
	}
	if o.Status == events.Failed {
		tracker.MarkVariable("ansible_failed_result", o.Value, counts)
		tracker.MarkVariable("ansible_failed_task", o.Args, counts)
	}

	// These actions only copy values, so a port beside a short password stays visible.
	copies := t.Include != playbook.NotInclude || slices.Contains(copying, actions.Short(o.Shown.Action))
	if copies && reader != nil && counts != nil && !o.Shown.NoLog {
		counts = func(text string) bool { return reader.Finds(text) != secrecy.None }
	}
	for _, variables := range o.variablesSet() {
		for name, v := range variables.All() {
			tracker.MarkVariable(value.Str(name), v, counts)
		}
		tracker.MarkVariable("ansible_facts", variables, counts)
	}
}

// copying are the actions that set variables to values which they were given.
var copying = []string{"add_host", "gather_facts", "include_vars", "set_fact", "setup"}

// variablesSet returns the variables that an item sets, apart from those of register.
func (o *Outcome) variablesSet() (sets []*value.Dict) {
	add := func(v any) {
		if variables, ok := v.(*value.Dict); ok {
			sets = append(sets, variables)
		}
	}
	add(o.Value.Lookup("ansible_facts"))
	layers, _ := o.Value.Lookup(actions.HostVariables).(*value.Dict)
	for _, layer := range layers.All() {
		add(layer)
	}
	if o.Value.Has("add_host") {
		for _, request := range o.InventoryRequests() {
			host, _ := request.Lookup("add_host").(*value.Dict)
			add(host.Lookup("host_vars"))
		}
	}
	if o.Include != nil {
		sets = append(sets, o.Include.Args)
		if name, ok := o.Value.Str("ansible_loop_var"); ok {
			sets = append(sets, value.DictOf(name, o.Value.Lookup(name), "ansible_loop", o.Value.Lookup("ansible_loop")))
		}
	}
	return sets
}

// hidesNames reports whether the names of what the item changes may reveal a secret.
func (it *item) hidesNames(m *secrecy.Mark) bool {
	return m.HidesArguments() && (m.SecretPath || it.runsProgram())
}
