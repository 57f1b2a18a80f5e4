package task

import (
	"context"

	"volant/controller/project/compat"
	"volant/controller/project/lang/playbook"
	"volant/controller/project/lang/vars"
	"volant/controller/project/usererr"
	"volant/internal/py/value"
)

// conditionsOf returns the expressions of changed_when or failed_when.
func (x *HostTask) conditionsOf(k playbook.Keyword) []any {
	list := x.Task.Keywords.List(k)
	if len(list) == 1 && list[0] == nil && x.has(compat.ConditionResults) {
		return nil
	}
	return list
}

// evaluateConditions applies changed_when and failed_when to a result. Their errors become
// part of the result; the only error that it returns is that of ctx.
func (it *item) evaluateConditions(ctx context.Context, res *value.Dict) error {
	for _, k := range []playbook.Keyword{playbook.ChangedWhen, playbook.FailedWhen} {
		list := it.conditionsOf(k)
		if len(list) == 0 {
			continue
		}
		holds, err := it.Conditions(ctx, it.vars, list)
		switch {
		case err != nil && isCancel(ctx, err):
			return err
		case err != nil:
			it.conditionErr = err
			res.Set("failed", true)
			res.Set(k.String()+"_result", usererr.Brief(err))
			if it.has(compat.ConditionResults) {
				replaceException(res, k.String(), conditionError(k.String(), err))
			}
		case k == playbook.ChangedWhen:
			res.Set("changed", holds)
			if it.has(compat.ConditionResults) {
				res.Set("changed_when_result", holds)
			}
		default:
			res.Set("failed_when_result", holds)
			res.Set("failed", holds)
			if !holds {
				replaceException(res, k.String(), nil)
			} else if it.has(compat.ConditionResults) {
				replaceException(res, k.String(), &usererr.Error{Msg: "A 'failed_when' expression evaluated to 'True'."})
			}
		}
		it.setRegistered(it.vars, it.out)
		if err != nil {
			break
		}
	}
	return nil
}

// replaceException notes that a keyword suppressed the exception of a result, if it has one,
// and puts err in its place unless that is nil.
func replaceException(res *value.Dict, keyword string, err error) {
	was := res.Lookup("exception")
	if value.Truth(was) {
		res.Delete("exception")
		res.Set(keyword+"_suppressed_exception", unavailable)
	}
	if err != nil {
		old, ok := was.(*moduleError)
		res.Set("exception", &moduleError{err: err, noResult: !ok || old.noResult})
	}
}

// recordBreakWhen evaluates break_when for an item that ended with io, and notes in its result
// whether the loop ends. An error fails the item and ends the loop.
func (x *HostTask) recordBreakWhen(ctx context.Context, v *vars.Context, list []any, io *Outcome) {
	stop, err := x.Conditions(ctx, v, list)
	if err == nil {
		io.Value.Set("break_when_result", stop)
		return
	}
	io.Value.Set("break_when_result", usererr.Brief(err))
	replaceException(io.Value, "break_when", nil)
	io.Fail(conditionError("break_when", err))
}
