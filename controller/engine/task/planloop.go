package task

import (
	"context"
	"maps"

	"volant/controller/change/plan"
	"volant/controller/project/lang/playbook"
	"volant/internal/py/value"
)

// planLoopItems returns the items that a plan gives a loop, and notes which of them may differ at apply.
// A loop that has no items yet, or cannot be rendered yet, gets one unknown item.
func (x *HostTask) planLoopItems(ctx context.Context, items []any, loop bool, err error) ([]any, error) {
	if !loop || x.runner.Collector() == nil {
		return items, err
	}
	x.loopUncertainty = x.takeUncertainty()
	if err != nil {
		x.loopUncertainty = x.loopUncertainty.Or(x.around(x.planItem()))
	}
	if x.loopUncertainty.Level == plan.Certain || err != nil && x.loopUncertainty.Level < plan.Predicted {
		return items, err
	}
	with, _ := value.Text(x.Task.Keywords.Value(playbook.LoopWith))
	written, isList := x.Task.Keywords.Value(playbook.Loop).(*value.List)
	if isList && (with == "" || with == "list" || with == "items") {
		return x.planListItems(ctx, written, with == "items"), nil
	}
	if x.loopUncertainty.Level >= plan.Predicted && (err != nil || len(items) == 0) {
		x.loopValues = []any{plan.UnknownValue}
		return x.loopValues, nil
	}
	return items, nil
}

// planListItems renders the elements of a list one by one, so that an unknown value affects only its item.
func (x *HostTask) planListItems(ctx context.Context, written *value.List, flatten bool) (items []any) {
	x.loopValues = nil
	for _, raw := range written.Items {
		v, _, err := x.Scope(ctx, x.Vars).Render(raw)
		uncertainty := x.takeUncertainty()
		if err != nil {
			v, uncertainty = plan.UnknownValue, x.loopUncertainty
		}
		elements := []any{v}
		if list, ok := v.(*value.List); ok && flatten {
			elements = list.Items
		} else if v == value.Omit {
			elements = nil
		}
		if len(elements) == 0 && uncertainty.Level > plan.Certain {
			elements = []any{plan.UnknownValue}
		}
		for _, element := range elements {
			variable := element
			if _, isDict := raw.(*value.Dict); isDict && x.Task.Include == playbook.NotInclude {
				variable, uncertainty = raw, plan.Uncertainty{} // each value is rendered, and its uncertainty noted, when it is read
			}
			items, x.loopValues, x.itemUncertainties = append(items, element), append(x.loopValues, variable), append(x.itemUncertainties, uncertainty)
		}
	}
	return items
}

// noteItemUncertainty passes the uncertainty about an item of a loop on to the loop's variables.
func (x *HostTask) noteItemUncertainty(at *loopItem) {
	if x.loopUncertainty.Level >= plan.Predicted { // these may not render, or hide later items
		at.opt.label, at.opt.breakWhen = plan.UnknownValue, nil
	}
	if x.itemUncertainties != nil {
		x.loopUncertainty = x.itemUncertainties[at.index]
	}
	if x.loopUncertainty.Level == plan.Certain && x.localUncertainties == nil {
		return
	}
	uncertainties := map[string]plan.Uncertainty{}
	maps.Copy(uncertainties, x.localUncertainties)
	for _, name := range []string{at.opt.name, at.opt.index, "ansible_loop"} {
		uncertainties[name] = x.loopUncertainty
	}
	x.localUncertainties = uncertainties
}
