package task

import (
	"context"

	"volant/controller/change/plan"
	"volant/internal/py/value"
)

// listed reports whether the plan that the run is held to lists an item that has ended.
func (it *item) listed(ctx context.Context) bool {
	hold := it.runner.opt.Hold
	if hold == nil || !it.runner.opt.Check || it.planned.Args == nil || len(it.Task.RegisteredNames()) == 0 {
		return it.held.binding != nil
	}
	// A check run has not asked before the action, which has read its content by now.
	b, _ := hold.Allow(it.planned, func() {}, func(places string) plan.Terms { return it.termsWithout(ctx, places) })
	return b != nil
}

// WithEarlierChanges returns the registered result of o, in which the outcomes with ChangedEarlier say changed.
func (o *Outcome) WithEarlierChanges(registered *value.Dict) *value.Dict {
	changed := o.ChangedEarlier
	for _, it := range o.Items {
		changed = changed || it.ChangedEarlier
	}
	if !changed {
		return registered
	}
	registered = registered.Clone()
	registered.Set("changed", true)
	results, ok := registered.Lookup("results").(*value.List)
	if !ok || len(results.Items) != len(o.Items) {
		return registered
	}
	items := make([]any, len(o.Items))
	for i, result := range results.Items {
		items[i] = result
		if d, ok := result.(*value.Dict); ok {
			items[i] = o.Items[i].WithEarlierChanges(d)
		}
	}
	registered.Set("results", value.ListOf(items...))
	return registered
}
