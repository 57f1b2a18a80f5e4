package executor

import (
	"context"
	"slices"
	"strings"

	"volant/controller/server/model"
	"volant/controller/server/osuser"
	"volant/wire"
)

// applyArgs returns the first arguments of a run that is held to a plan. It removes from d and o
// what the plan determines, and narrows the hosts of o to those of the plan.
func (e *Executor) applyArgs(ctx context.Context, d *model.Definition, o *model.Options, files *osuser.Files) ([]string, error) {
	p, err := e.planOf(ctx, &model.Request{RunSpec: model.RunSpec{Options: *o}})
	if err != nil {
		return nil, err
	}
	if wire.OlderRelease(p.Inputs.Release, e.Version) {
		return nil, model.UserError(e.oldPlan(p.Inputs.Release))
	}
	planned := p.Report.Hosts
	if d.Limit, d.Tags, d.SkipTags, o.Limit = "", nil, nil, ""; o.Hosts != nil {
		chosen := slices.Sorted(slices.Values(o.Hosts))
		o.Hosts = slices.DeleteFunc(slices.Clone(planned), func(h string) bool { _, found := slices.BinarySearch(chosen, h); return !found })
		if len(o.Hosts) == 0 {
			return nil, userError("The plan has none of the hosts of this run.")
		}
	} else if len(without(planned, o.Held)) < len(planned) || strings.Contains(p.Options.Limit, "@") { // a later hold, or a file that is gone
		o.Hosts = planned
	} else {
		o.Held = nil
	}
	args := []string{"apply", files.Add(string(p.Encode()))}
	if o.Parent != nil && o.Parent.Repeat {
		args = append(args, "--continue")
	}
	return args, nil
}
