package task

import (
	"context"
	"maps"

	"volant/controller/change/plan"
	"volant/controller/lang/playbook"
	"volant/internal/py/value"
)

// doubtLoop returns the items that a plan gives a loop, and notes which of them may differ at apply.
// A loop that has no items yet, or cannot be rendered yet, gets one unknown item.
func (x *HostTask) doubtLoop(ctx context.Context, items []any, loop bool, err error) ([]any, error) {
	if !loop || x.runner.Collector() == nil {
		return items, err
	}
	x.loopDoubt = x.takeDoubt()
	if err != nil {
		x.loopDoubt = x.loopDoubt.Or(x.around(x.planItem()))
	}
	if x.loopDoubt.Level == plan.Certain || err != nil && x.loopDoubt.Level < plan.Predicted {
		return items, err
	}
	with, _ := value.Text(x.Task.Keywords.Value(playbook.LoopWith))
	written, isList := x.Task.Keywords.Value(playbook.Loop).(*value.List)
	if isList && (with == "" || with == "list" || with == "items") {
		return x.doubtList(ctx, written, with == "items"), nil
	}
	if x.loopDoubt.Level >= plan.Predicted && (err != nil || len(items) == 0) {
		x.loopValues = []any{plan.UnknownValue}
		return x.loopValues, nil
	}
	return items, nil
}

// doubtList renders the elements of a list one by one, so that an unknown value affects only its item.
func (x *HostTask) doubtList(ctx context.Context, written *value.List, flatten bool) (items []any) {
	x.loopValues = nil
	for _, raw := range written.Items {
		v, _, err := x.Scope(ctx, x.Vars).Render(raw)
		doubt := x.takeDoubt()
		if err != nil {
			v, doubt = plan.UnknownValue, x.loopDoubt
		}
		elements := []any{v}
		if list, ok := v.(*value.List); ok && flatten {
			elements = list.Items
		} else if v == value.Omit {
			elements = nil
		}
		if len(elements) == 0 && doubt.Level > plan.Certain {
			elements = []any{plan.UnknownValue}
		}
		for _, element := range elements {
			variable := element
			if _, isDict := raw.(*value.Dict); isDict && x.Task.Include == playbook.NotInclude {
				variable, doubt = raw, plan.Doubt{} // each value is rendered, and doubted, when it is read
			}
			items, x.loopValues, x.itemDoubts = append(items, element), append(x.loopValues, variable), append(x.itemDoubts, doubt)
		}
	}
	return items
}

// doubtItem passes the doubt about an item of a loop on to the loop's variables.
func (x *HostTask) doubtItem(at *loopItem) {
	if x.loopDoubt.Level >= plan.Predicted { // these may not render, or hide later items
		at.opt.label, at.opt.breakWhen = plan.UnknownValue, nil
	}
	if x.itemDoubts != nil {
		x.loopDoubt = x.itemDoubts[at.index]
	}
	if x.loopDoubt.Level == plan.Certain && x.loopDoubts == nil {
		return
	}
	doubts := map[string]plan.Doubt{}
	maps.Copy(doubts, x.loopDoubts)
	for _, name := range []string{at.opt.name, at.opt.index, "ansible_loop"} {
		doubts[name] = x.loopDoubt
	}
	x.loopDoubts = doubts
}
