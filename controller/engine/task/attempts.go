package task

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"volant/actions"
	"volant/controller/project/compat"
	"volant/controller/project/lang/playbook"
	"volant/controller/project/lang/vars"
	"volant/controller/report/events"
	"volant/internal/py/value"
	"volant/internal/throttle"
)

// attempts repeats the action until `until` is true, or without `until` until it
// succeeds. It stops when no retries are left.
func (it *item) attempts(ctx context.Context) (*value.Dict, error) {
	until := it.Task.Keywords.List(playbook.Until)
	retries := 1
	switch {
	case it.keywords.retriesSet:
		retries += max(0, it.keywords.retries)
	case len(until) > 0:
		retries += 3
	}
	delay := it.keywords.delay
	if delay < 0 {
		delay = 1
	}
	var res *value.Dict
	for attempt := 1; attempt <= retries; attempt++ {
		var err error
		it.attempt = uint32(attempt)
		if res, err = it.act(ctx); err != nil {
			return it.askFailedWhen(ctx, err)
		}
		it.checkLocales(ctx, res)
		if it.tried(res) {
			retries = 1
		}
		if done, err := it.evaluate(ctx, res, attempt, retries, until); err != nil || done {
			return res, err
		}
		if attempt == retries {
			break
		}
		res.Set("_ansible_retry", true)
		res.Set("retries", int64(retries))
		if it.has(compat.RetryCountsNextAttempt) {
			res.Set("attempts", int64(attempt+1))
		}
		it.emit(events.Retry{Host: it.Host, Task: it.out.Shown, Outcome: it.markedOutcome(retryView(res, it.keywords.noLog), events.Failed)})
		if !sleep(ctx, "retry delay", time.Duration(delay*float64(time.Second))) {
			return nil, ctx.Err()
		}
		it.runner.opt.Ahead.Acted() // time went by, for which the task waited
	}
	if retries > 1 {
		res.Set("attempts", int64(retries-1))
		it.setFailed(res)
	}
	it.finish(res)
	return res, nil
}

// askFailedWhen evaluates failed_when for an action that ended in an error. The error stays unless
// failed_when is false.
func (it *item) askFailedWhen(ctx context.Context, err error) (*value.Dict, error) {
	ending := it.pluginEnding(err)
	if len(it.conditionsOf(playbook.FailedWhen)) == 0 || it.out.refused || isCancel(ctx, err) || it.runner.opt.Behavior.Has(compat.TemplateReturnsMissingSource) ||
		errors.As(ending, new(*actions.Skip)) || errors.As(ending, new(*actions.Unreachable)) || errors.As(err, new(*timedOut)) {
		return nil, err
	}
	res, _ := it.failedDict(err)
	if _, wrong := it.evaluate(ctx, res, 1, 1, nil); wrong != nil || value.Truth(res.Lookup("failed")) {
		return nil, err
	}
	if !it.has(compat.ConditionResults) {
		res.Delete("failed_when_suppressed_exception") // there was no exception of a module
	}
	return res, nil
}

// retryView is a copy of a result for the retry event, which is shown while
// the result goes on changing.
func retryView(res *value.Dict, noLog bool) *value.Dict {
	d := res.Clone()
	if _, ok := d.Lookup("exception").(*moduleError); ok {
		d.Set("exception", unavailable)
	}
	if noLog {
		d.Set("_ansible_no_log", true)
	}
	return d
}

// evaluate applies register, changed_when, failed_when and until to the result of one
// attempt. It returns true if no further attempt is needed.
func (it *item) evaluate(ctx context.Context, res *value.Dict, attempt, retries int, until []any) (bool, error) {
	comparedItem{it}.noteResult(ctx, res)
	if it.has(compat.UniformResults) {
		it.unify(res)
	}
	if !res.Has("failed") {
		rc, ok := res.Get("rc")
		res.Set("failed", ok && !zeroRC(rc))
	}
	if retries > 1 {
		res.Set("attempts", int64(attempt))
	}
	setDefault(res, "changed", false)
	if err := it.changeInventory(res); err != nil {
		return false, err
	}
	it.recordResult(ctx, res)
	it.takeFacts(it.vars, res, it.marked())
	it.setRegistered(it.vars, it.out) // it hides a fact of the same name
	if !res.Has("skipped") {
		if err := it.evaluateConditions(ctx, res); err != nil {
			return false, err
		}
	}
	if retries > 1 && it.runner.opt.Compare != nil { // waiting would change nothing
		comparedItem{it}.noteUntil(ctx, res, until)
		retries = 1
	}
	if retries == 1 {
		it.finish(res)
		return true, nil
	}
	ok := !value.Truth(res.Lookup("failed"))
	if len(until) > 0 {
		var err error
		if ok, err = it.Conditions(ctx, it.vars, until); err != nil {
			if it.has(compat.ConditionResults) && !isCancel(ctx, err) {
				err = conditionError("until", err)
			}
			return false, err
		}
	}
	if ok {
		it.finish(res)
	}
	return ok, nil
}

// withoutTraceback is the result as conditions of its own task see it.
func withoutTraceback(res *value.Dict) *value.Dict {
	if _, ok := res.Lookup("exception").(*moduleError); !ok {
		return res
	}
	d := res.Clone()
	d.Set("exception", unavailable)
	return d
}

func zeroRC(rc any) bool {
	switch rc := rc.(type) {
	case int64:
		return rc == 0
	case string:
		return rc == "0"
	case bool:
		return !rc
	case float64:
		return rc == 0
	}
	return false
}

// changeInventory carries out what the result of add_host or group_by asks for, so that
// conditions and projections see whether it changed anything. Older versions leave that to the
// strategy, once the task has succeeded.
func (it *item) changeInventory(res *value.Dict) error {
	if it.ChangeInventory == nil || !it.has(compat.InventoryChangesAtOnce) && it.Task.Projections() == nil {
		return nil
	}
	ask := Outcome{Outcome: events.Outcome{Value: res}, Shown: it.out.Shown, UntrustedArgs: it.args.Marked}
	if !ask.AsksForInventory() {
		return nil
	}
	if it.position != nil { // later items see the groups as they were when the task began
		groups, marked, _ := it.Vars.Lookup("groups")
		it.Vars.Set("groups", groups, marked)
	}
	changed, err := it.ChangeInventory(&ask)
	res.Set("changed", changed || value.Truth(res.Lookup("changed")))
	res.Set(InventoryDone, true)
	it.out.ChangedInventory = it.out.ChangedInventory || changed
	return err
}

// takeFacts shows facts of the result to conditions that follow; marked is
// that of the result.
func (it *item) takeFacts(v *vars.Context, res *value.Dict, marked bool) {
	facts, _ := res.Lookup("ansible_facts").(*value.Dict)
	if facts == nil && !res.Has(actions.HostVariables) {
		return
	}
	layered := it.has(compat.LoopFactsFollowLayers)
	layers := []string{actions.IncludeVarsLayer, actions.EphemeralFactLayer, actions.RegisterVarsLayer}
	switch short := actions.Short(it.resolved); {
	case short == "debug":
		return
	case layered && it.out.Delegate != "" && it.out.DelegateFacts:
		layers = layers[2:]
	case short == "set_fact" || short == "include_vars":
		if layered && value.Truth(res.Lookup("_ansible_facts_cacheable")) {
			it.runner.layFacts(v, facts, marked)
		}
		for k, f := range facts.All() {
			if n, ok := value.Text(k); ok {
				v.Set(n, it.out.Fact(n, f), it.args.Marked[n] || marked && short != "set_fact")
			}
		}
	default:
		it.runner.layFacts(v, cmp.Or(it.out.HostVariables(actions.CacheableFactLayer), facts), marked)
	}
	for _, layer := range layers {
		for k, f := range it.out.HostVariables(layer).All() {
			v.Set(value.Str(k), f, marked)
		}
	}
}

// layFacts puts facts over those that v has.
func (r *Runner) layFacts(v *vars.Context, facts *value.Dict, marked bool) {
	if facts == nil {
		return
	}
	old, _, _ := v.Lookup("ansible_facts")
	merge := r.opt.Config.String("DEFAULT_HASH_BEHAVIOUR") == "merge"
	v.Set("ansible_facts", vars.FactsOver(old, facts, marked, merge), marked)
	if r.opt.Config.Bool("INJECT_FACTS_AS_VARS") {
		v.Inject(facts, marked)
	}
}

// finish adds to the result what the coordinator acts on.
func (it *item) finish(res *value.Dict) {
	if it.vars != it.Vars {
		it.takeFacts(it.Vars, res, it.marked()) // items that follow see them
	}
	if it.keywords.notifySet {
		it.out.Notify = it.keywords.notify
	}
	if it.delegate == "" {
		return
	}
	d := value.DictOf("ansible_delegated_host", it.delegate)
	for _, k := range []string{"ansible_host", "ansible_port", "ansible_user", "ansible_connection"} {
		if v, ok := it.connVar(context.Background(), k); ok {
			d.Set(k, v)
		}
	}
	if it.has(compat.DelegateShowsConnection) {
		ctx := context.Background()
		connection, _ := it.reached(ctx).Variable(ctx, "ansible_connection")
		if actions.Short(value.Str(connection)) == "local" {
			d = value.DictOf("ansible_delegated_host", it.delegate)
		}
		d.Set("ansible_connection", connection)
	}
	res.Set("_ansible_delegated_vars", d)
}

// badName is the error about a variable that set_fact or set_stats cannot set,
// at its place.
func (it *item) badName() error {
	names, written := it.args.Dict, it.Task.Args
	switch actions.Short(it.resolved) {
	case "set_fact":
	case "set_stats":
		names, _ = it.args.Dict.Lookup("data").(*value.Dict)
		written, _ = it.Task.Args.Lookup("data").(*value.Dict)
	default:
		return nil
	}
	for k := range names.All() {
		if k == "cacheable" && names == it.args.Dict {
			continue
		}
		name := value.Str(k)
		pos, rendered := it.names[name]
		if !rendered {
			pos = written.KeyPos(name)
		}
		if err := playbook.CheckVariableName(k, pos); err != nil {
			return err
		}
	}
	return nil
}

// throughHost are the actions that change nothing and wait for nothing except through their sub-tasks.
var throughHost = map[string]bool{
	"add_host": true, "assemble": true, "assert": true, "command": true, "copy": true, "debug": true, "dnf": true, "fail": true,
	"gather_facts": true, "group_by": true, "include_vars": true, "package": true, "raw": true, "script": true, "service": true,
	"set_fact": true, "set_stats": true, "shell": true, "template": true, "unarchive": true, "uri": true, "validate_argument_spec": true,
	"yum": true,
}

// maxTimeoutSeconds is the largest value of the keyword timeout.
const maxTimeoutSeconds = 100_000_000

// act runs the action once.
func (it *item) act(ctx context.Context) (*value.Dict, error) {
	if n := it.keywords.timeoutSeconds; n < 0 || n > maxTimeoutSeconds {
		return nil, fmt.Errorf("Timeout %d is invalid, it must be between 0 and %d.", n, maxTimeoutSeconds) //nolint:staticcheck // shown to users
	}
	timeout := time.Duration(it.keywords.timeoutSeconds) * time.Second
	if err := it.badName(); err != nil {
		return nil, err
	}
	if err := it.runner.opt.Lease.Wait(ctx); err != nil { // also for actions that send no sub-task
		return nil, err
	}
	tctx, cancel := ctx, context.CancelFunc(func() {})
	if timeout > 0 {
		tctx, cancel = throttle.WithTimeout(ctx, timeout, context.DeadlineExceeded)
	}
	defer cancel()
	it.host = &managedHost{item: it}
	run := it.actionRun(tctx)
	if it.runner.opt.Actions != nil {
		if spec, ok := it.runner.opt.Actions(it.resolved); ok {
			run.Spec, it.foreign = &spec, true
		}
	}
	it.warnDeprecatedConnection(tctx)
	res, err := it.startAndPoll(tctx, run)
	if timeout > 0 && errors.Is(tctx.Err(), context.DeadlineExceeded) && ctx.Err() == nil {
		var f *actions.Failure
		return nil, &timedOut{after: timeout, during: errors.As(err, &f) && f.During}
	}
	if err == nil && res == nil {
		res = value.NewDict(0)
	}
	return res, err
}
