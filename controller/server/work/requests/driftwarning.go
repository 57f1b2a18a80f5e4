package requests

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"volant/controller/project/inventory"
	"volant/controller/server/model"
)

// DriftWarning says which known drift an open request takes back, and what it runs after that, or
// returns "". A release of the application would otherwise restart a database that was edited by
// hand, without a word. A single run that only repairs drift does what it was requested for.
func (rs *Service) DriftWarning(ctx context.Context, q *model.Request) (string, error) {
	o := q.Options
	if !q.State.Open() || !o.RunsJob() || o.Repeats() || o.Parent != nil || q.Definition == nil {
		return "", nil
	}
	if drift, err := rs.History.DriftOn(ctx, q.FullName(), nil); len(drift) == 0 {
		return "", err
	}
	hosts, known, err := rs.hostsToChange(ctx, q)
	if !known || err != nil {
		return "", err
	}
	held, heldErr := rs.DB.HostsHeldFor(ctx, q.RunSpec)
	if heldErr != nil {
		return "", fmt.Errorf("reading the holds of the job: %w", heldErr)
	}
	drift, err := rs.History.DriftOn(ctx, q.FullName(), hosts)

	var changes, effects []string
	for _, f := range drift {
		affected := model.Without(f.Hosts, held)
		text := fmt.Sprintf("%q on %s", f.Task, model.HostList(affected))
		switch {
		case len(affected) == 0:
		case f.Incidental:
			effects = append(effects, text)
		default:
			changes = append(changes, text)
		}
	}
	if len(changes) == 0 || (len(effects) == 0 && q.Definition.Rollout == nil) {
		return "", err
	}
	text := "This also takes back drift: " + someTasks(changes) + "."
	if len(effects) > 0 {
		text += " It then runs " + someTasks(effects) + "."
	}
	return text, err
}

// hostsToChange returns the hosts of a request, or nil for all of its job. They are unknown for
// launch options, which may leave out tasks, and, without a plan, for a limit with operators.
func (rs *Service) hostsToChange(ctx context.Context, q *model.Request) (hosts []string, known bool, _ error) {
	o := q.Options
	switch {
	case o.Variant():
		return nil, false, nil
	case o.Plan != nil:
		report, err := rs.PlanOf(ctx, q)
		if err != nil { // the plan's own page and route report it
			return nil, false, nil
		}
		return report.Hosts, len(report.Hosts) > 0, nil
	case o.Limit == "":
		return o.Hosts, true, nil
	case !inventory.OnlyNames(o.Limit):
		return nil, false, nil
	}
	hosts, err := rs.History.HostsNamed(ctx, inventory.SplitPatterns(o.Limit))
	if o.Hosts != nil {
		slices.Sort(hosts)
		hosts = model.Within(o.Hosts, hosts)
	}
	return hosts, true, err
}

// someTasks joins the first of some tasks with their hosts.
func someTasks(tasks []string) string {
	const shown = 5
	text := strings.Join(tasks[:min(len(tasks), shown)], "; ")
	if len(tasks) > shown {
		text += fmt.Sprintf("; and %d more", len(tasks)-shown)
	}
	return text
}
