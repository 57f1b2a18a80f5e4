package task

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"volant/actions"
	"volant/controller/project/compat"
	"volant/controller/project/usererr"
	"volant/controller/report/events"
	"volant/internal/py/value"
)

// Outcome is what the strategy learns of a task on a host, or of one item of its loop:
// the result, and what is to be done about it.
type Outcome struct {
	events.Outcome
	Shown             *events.Task    // the task as callbacks show it for this item, with its delegation and no_log
	Untrusted         bool            // the result contains text that a managed host sent
	UntrustedAnswer   bool            // some of that did not come with the arguments
	UntrustedArgs     map[string]bool // arguments that a managed host influenced
	IgnoreErrors      bool
	IgnoreUnreachable bool
	Delegate          string // rendered delegate_to, empty when not delegated
	DelegateFacts     bool
	Notify            []string
	MayNotify         []string // while a plan is made: the handlers that it may notify at apply
	MayFail           bool     // while a plan is made: see plan.Verdict
	Planned           bool     // the plan that the run is held to lists it
	ChangedEarlier    bool     // an earlier apply made its change; see WithEarlierChanges
	RunOnce           bool
	Announced         bool // the callbacks have seen it
	Resumed           bool // taken from the journal of an interrupted run
	Loop              bool
	Include           *Include
	Items             []*Outcome  // of a loop
	loopValue         any         // value of the loop variable, if there are templates in it
	FactValues        *value.Dict // of set_fact: what the variables hold, see template.Scope.Held
	Fatal             error       // ends the run
	Projections       []Variable  // what the mapping form of `register` gave
	ChangedInventory  bool        // HostTask.ChangeInventory changed something

	call     *value.Dict // see noteCall
	refused  bool        // see Refused
	done     bool        // Value does not change anymore
	exported *value.Dict // what later items of the loop see of it; nil until one asks

	neverConnected bool // the item could not connect, and has sent nothing
}

// InventoryDone is a key of the result of add_host or group_by if the task itself has changed
// the inventory.
const InventoryDone = "_ansible_inventory_done"

// AsksForInventory reports whether the result asks to add a host or a group.
func (o *Outcome) AsksForInventory() bool {
	_, isHost := o.Value.Lookup("add_host").(*value.Dict)
	return (isHost || o.Value.Has("add_group")) && actions.Short(o.Shown.Action) != "debug"
}

// InventoryRequests returns the hosts and groups that the result asks to add, in order. Each is
// a mapping with add_host or add_group. Only a Python action can ask for more than one.
func (o *Outcome) InventoryRequests() []*value.Dict {
	requests := []*value.Dict{o.Value}
	if more, ok := o.Value.Lookup("_ansible_more_inventory").(*value.List); ok {
		for _, item := range more.Items {
			if d, ok := item.(*value.Dict); ok {
				requests = append(requests, d)
			}
		}
	}
	return requests
}

// HostVariables returns the variables that the action sets in a layer, or nil if it does not use
// the layer. See [actions.HostVariables].
func (o *Outcome) HostVariables(layer string) *value.Dict {
	layers, _ := o.Value.Lookup(actions.HostVariables).(*value.Dict)
	variables, _ := layers.Lookup(layer).(*value.Dict)
	return variables
}

// Fact is the value of a variable that set_fact sets. result is its value in the task's
// result, in which templates are rendered.
func (o *Outcome) Fact(name string, result any) any {
	if o.FactValues != nil {
		if v, ok := o.FactValues.Get(name); ok {
			return v
		}
	}
	return result
}

// withTemplates returns the result, but with templates in facts and loop items as the operator
// wrote them.
func (o *Outcome) withTemplates() *value.Dict {
	results, ok := o.Value.Lookup("results").(*value.List)
	if !o.Loop || !ok || len(results.Items) != len(o.Items) {
		return o.ownItem(o.Value)
	}
	var kept *value.List
	for i, it := range o.Items {
		was, ok := results.Items[i].(*value.Dict)
		if !ok {
			continue
		}
		res := it.ownItem(was)
		if res == was {
			continue
		}
		if kept == nil {
			kept = &value.List{Items: slices.Clone(results.Items)}
		}
		kept.Items[i] = res
	}
	if kept == nil {
		return o.Value
	}
	d := o.Value.Clone()
	d.Set("results", kept)
	return d
}

// ownItem is withTemplates for res, the result of one item.
func (o *Outcome) ownItem(res *value.Dict) *value.Dict {
	own := o.ownFacts(res)
	if name, named := o.Value.Str("ansible_loop_var"); o.loopValue != nil && named && own.Has(name) {
		if own == res {
			own = own.Clone()
		}
		own.Set(name, o.loopValue)
	}
	return own
}

// ownFacts is a result of set_fact in which the facts have the values of Fact.
func (o *Outcome) ownFacts(res *value.Dict) *value.Dict {
	facts, ok := res.Lookup("ansible_facts").(*value.Dict)
	if !ok || o.FactValues == nil {
		return res
	}
	own := facts.Clone()
	for k, v := range facts.All() {
		own.Set(k, o.Fact(value.Str(k), v))
	}
	res = res.Clone()
	res.Set("ansible_facts", own)
	return res
}

// holdsTemplate reports whether v contains a template.
func holdsTemplate(v any, depth int) bool {
	switch v := v.(type) {
	case *value.Template:
		return true
	case *value.List:
		return depth < value.MaxDepth && slices.ContainsFunc(v.Items, func(e any) bool { return holdsTemplate(e, depth+1) })
	case *value.Dict:
		for _, e := range v.All() {
			if depth < value.MaxDepth && holdsTemplate(e, depth+1) {
				return true
			}
		}
	}
	return false
}

// FactPos is the position in a file where set_fact names a variable.
func (o *Outcome) FactPos(name string) value.Pos {
	if o.FactValues == nil {
		return value.Pos{}
	}
	return o.FactValues.KeyPos(name)
}

// Include is what include_tasks or include_role includes.
type Include struct {
	File string
	Args *value.Dict
}

// moduleError is what a failed module said, kept in its result under "exception"
// so that actions that rework the result pass it on. It never leaves the
// executor.
type moduleError struct {
	err error
	// noResult: the error is not from a module's result, so it counts as the action's.
	noResult bool
	// traceback is the module's, if DISPLAY_TRACEBACK asks for it.
	traceback string
	// raised: the action raised the error, so it is the direct cause of the task's failure.
	raised bool
}

// The errors between that of a task and that of its module or action.
const (
	moduleFailed = "Module failed."
	actionFailed = "Action failed."
)

// unavailable is the text that playbooks see in a result under "exception".
const unavailable = "(traceback unavailable)"

// timedOut fails an item that ran longer than its timeout.
type timedOut struct {
	after  time.Duration
	during bool // while its action handled another error
}

// Error is ansible-core's text.
func (t *timedOut) Error() string {
	return fmt.Sprintf("Timed out after %d second(s).", int(t.after/time.Second))
}

// cause returns an action's error in the form that is shown as a cause.
func cause(err error) error {
	if f, ok := errors.AsType[*actions.Failure](err); ok {
		e := &usererr.Error{Msg: f.Msg, During: f.During, Pos: f.Pos}
		if f.Cause != nil {
			e.Cause = cause(f.Cause)
		}
		return e
	}
	if late, ok := errors.AsType[*timedOut](err); ok {
		return &usererr.Error{Msg: late.Error(), During: late.during}
	}
	return err
}

// block is the error that is shown for a failed task, with its cause.
func (x *HostTask) block(cause error) *usererr.Error {
	excerpt := x.Task.Excerpt
	if excerpt == "" {
		excerpt = x.runner.opt.Excerpt
	}
	return &usererr.Error{Msg: "Task failed.", Pos: x.Task.Pos, Excerpt: excerpt, Cause: cause}
}

// failedDict makes the result of an item that failed with err.
func (x *HostTask) failedDict(err error) (*value.Dict, error) {
	var (
		f    *actions.Failure
		skip *actions.Skip
		gone *actions.Unreachable
		late *timedOut
	)
	block := x.block(cause(err))
	err = x.pluginEnding(err)
	res := value.NewDict(4)
	switch {
	case errors.As(err, &skip):
		res.Update(skip.Result)
		res.Set("skipped", true)
		res.Set("msg", skip.Msg)
		res.Delete("failed")
		res.Delete("exception")
		setDefault(res, "changed", false)
		return res, nil
	case errors.As(err, &gone):
		res.Set("unreachable", true)
		res.Set("exception", unavailable)
		res.Set("msg", usererr.Brief(block))
		res.Set("changed", false)
		return res, block
	case errors.As(err, &f):
		res.Update(f.Result)
		res.Set("failed", true)
		if !f.Unhandled {
			res.Set("msg", usererr.Brief(cause(f)))
		}
	case errors.As(err, &late):
		const help = "Configure `DISPLAY_TRACEBACK` to see a traceback on timeout errors."
		frame := value.NewTemplate(help, value.Pos{})
		frame.Deprecated = &value.Deprecation{Msg: "The `timedout.frame` task result key is deprecated.", Help: help, Version: "2.23"}
		res.Set("timedout", value.DictOf("frame", frame, "period", int64(late.after/time.Second)))
	}
	res.Set("failed", true)
	res.Set("exception", unavailable)
	if !res.Has("msg") {
		res.Set("msg", usererr.Brief(block))
	}
	setDefault(res, "changed", false)
	return res, block
}

// pluginEnding translates an exception by which a Python plugin skips its task, makes the host
// unreachable or ends the run. A lookup can raise these too. Other errors are returned as they are.
func (x *HostTask) pluginEnding(err error) error {
	if errors.As(err, new(*actions.Failure)) { // The plugin has caught the exception.
		return err
	}
	if ex, ok := errors.AsType[*value.Exception](err); ok && ex.Class == "AnsibleActionFail" { // of a lookup
		return &actions.Failure{Msg: ex.Msg}
	}
	raised := usererr.Find(err, usererr.Unreachable, usererr.Skipped, usererr.Exited)
	switch {
	case raised == nil:
		return err
	case raised.Kind == usererr.Unreachable:
		return &actions.Unreachable{Err: err}
	case raised.Kind == usererr.Skipped:
		return &actions.Skip{Msg: raised.Msg}
	}
	// An error that only says where the plugin was called repeats the kind.
	for usererr.Is(raised.Cause, usererr.Exited) {
		raised = usererr.Find(raised.Cause, usererr.Exited)
	}
	x.fatal = &usererr.Error{Msg: "A worker was found in a dead state", Help: "A plugin called sys.exit: " + raised.Msg}
	return err
}

func setDefault(d *value.Dict, key string, v any) {
	if !d.Has(key) {
		d.Set(key, v)
	}
}

// normalize makes the error block of a failed result that says nothing else.
func (x *HostTask) normalize(res *value.Dict) error {
	exc := res.Lookup("exception")
	failed := value.Truth(res.Lookup("failed"))
	uniform := x.has(compat.UniformResults)
	if !value.Truth(exc) && (!failed || uniform && res.Has("attempts")) { // running out of retries is no error
		res.Delete("exception")
		return nil
	}
	why := x.failure(res)
	res.Delete("exception") // it comes after the keys that were added since
	res.Set("exception", cmp.Or(why.traceback, unavailable))
	if !failed {
		return why.err
	}
	block := x.block(why.err)
	switch {
	case !why.noResult:
		block.Cause = &usererr.Error{Msg: moduleFailed, Cause: why.err}
	case !why.raised:
		block.Cause = &usererr.Error{Msg: actionFailed, Cause: why.err}
	}
	if !res.Has("msg") || uniform && !value.Truth(res.Lookup("msg")) {
		res.Set("msg", usererr.Brief(block))
	}
	return block
}

// failure returns the error that a result describes.
func (x *HostTask) failure(res *value.Dict) *moduleError {
	switch exc := res.Lookup("exception").(type) {
	case *moduleError:
		return exc
	case *value.List: // of the results of modules that the action sums up
		sum := &usererr.Error{Msg: x.failureText(res)}
		for _, part := range exc.Items {
			if c, ok := part.(*moduleError); ok {
				sum.Parts = append(sum.Parts, c.err)
			} else {
				sum.Parts = append(sum.Parts, &usererr.Error{Msg: value.Str(part), AsIs: true})
			}
		}
		return &moduleError{err: sum, noResult: true}
	}
	return &moduleError{err: &usererr.Error{Msg: x.failureText(res), AsIs: true}, noResult: true}
}

// failureText is the message of a failed result.
func (x *HostTask) failureText(res *value.Dict) string {
	if m, ok := res.Get("msg"); ok && (value.Truth(m) || !x.has(compat.UniformResults)) {
		return value.Str(m)
	}
	return "Unknown error."
}

// StatusOf of a result by its keys, as ansible-core reads them.
func StatusOf(res *value.Dict) events.Status {
	switch {
	case isFailed(res):
		return events.Failed
	case anyItemTrue(res, "unreachable"):
		return events.Unreachable
	case isSkipped(res):
		return events.Skipped
	}
	return events.OK
}

func results(res *value.Dict) []any {
	if l, ok := res.Lookup("results").(*value.List); ok {
		return l.Items
	}
	return nil
}

// anyItemTrue reports whether the key is true in a result, or, if it is missing there,
// in the result of any item of a loop.
func anyItemTrue(res *value.Dict, key string) bool {
	if v, ok := res.Get(key); ok {
		return value.Truth(v)
	}
	for _, it := range results(res) {
		if d, ok := it.(*value.Dict); ok && value.Truth(d.Lookup(key)) {
			return true
		}
	}
	return false
}

func isFailed(res *value.Dict) bool {
	by := res.Has("failed_when_result")
	for _, it := range results(res) {
		if d, ok := it.(*value.Dict); ok && d.Has("failed_when_result") {
			by = true
		}
	}
	if by {
		return anyItemTrue(res, "failed_when_result")
	}
	return anyItemTrue(res, "failed")
}

func isSkipped(res *value.Dict) bool {
	if rs := results(res); len(rs) > 0 {
		all := true
		for _, it := range rs {
			d, ok := it.(*value.Dict)
			if !ok || !value.Truth(d.Lookup("skipped")) {
				all = false
				break
			}
		}
		if all {
			return true
		}
	}
	return value.Truth(res.Lookup("skipped"))
}

// IsChanged reports whether a result, or that of an item in it, says that something changed.
func IsChanged(res *value.Dict) bool { return anyItemTrue(res, "changed") }

// takeWarnings moves the warnings and deprecations out of a result.
func (x *HostTask) takeWarnings(res *value.Dict) {
	if l, ok := res.Lookup("warnings").(*value.List); ok {
		for _, w := range l.Items {
			x.warn(events.Warning{Msg: value.Str(w)})
		}
	}
	if l, ok := res.Lookup("deprecations").(*value.List); ok {
		for _, it := range l.Items {
			d, ok := it.(*value.Dict)
			if !ok {
				continue
			}
			dep := events.Deprecation{}
			dep.Msg, _ = d.Str("msg")
			dep.Version, _ = d.Str("version")
			dep.Date, _ = d.Str("date")
			dep.Collection, _ = d.Str("collection_name")
			dep.Help, _ = d.Str("help_text")
			if who, ok := d.Lookup("deprecator").(*value.Dict); ok {
				name, _ := who.Str("resolved_name")
				dep.PluginType, _ = who.Str("type")
				parts := strings.Split(name, ".")
				if len(parts) >= 2 {
					dep.Collection = strings.Join(parts[:2], ".")
				}
				if len(parts) > 2 {
					dep.Plugin = parts[len(parts)-1]
				}
			}
			if path, ok := d.Lookup("value_path").(*value.List); ok {
				x.deprecateValue(res, path.Items, dep)
				continue
			}
			x.deprecate(dep)
		}
	}
	res.Delete("warnings")
	res.Delete("deprecations")
}

// putWarnings puts what was collected into the result, as playbooks see it.
func (x *HostTask) putWarnings(o *Outcome) {
	o.Warnings, o.Deprecations = x.warnings, x.deprecations
	x.warnings, x.deprecations = nil, nil
	o.setWarnings(o.Warnings, o.Deprecations)
}

// setWarnings sets the keys `warnings` and `deprecations` of the result, unless there are none.
func (o *Outcome) setWarnings(warnings []events.Warning, deprecations []events.Deprecation) {
	if len(warnings) > 0 {
		l := &value.List{}
		for _, w := range warnings {
			l.Items = append(l.Items, usererr.Brief(&usererr.Error{Msg: w.Msg, AsIs: true, Cause: w.Cause}))
		}
		o.Value.Set("warnings", l)
	}
	if len(deprecations) > 0 {
		l := &value.List{}
		for _, p := range deprecations {
			d := value.DictOf("msg", p.Msg, "collection_name", nil)
			if p.Date != "" {
				d.Set("date", p.Date)
			} else if p.Version != "" {
				d.Set("version", p.Version)
			} else {
				d.Set("version", nil)
			}
			d.Set("deprecator", nil)
			if p.Collection != "" {
				who := value.DictOf("resolved_name", p.Collection, "type", nil)
				if p.Plugin != "" {
					who.Set("resolved_name", p.Collection+"."+p.Plugin)
				}
				if p.PluginType != "" {
					who.Set("type", p.PluginType)
				}
				d.Set("collection_name", p.Collection)
				d.Set("deprecator", who)
			}
			l.Items = append(l.Items, d)
		}
		o.Value.Set("deprecations", l)
	}
}
