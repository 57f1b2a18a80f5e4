package executor

import (
	"cmp"
	"context"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"volant/controller/project/inventory"
	"volant/controller/server/model"
	"volant/controller/server/storage/osuser"
	"volant/controller/server/work/runspec"
	"volant/wire"
)

// applyArgs returns the first arguments of a run that is held to a plan. It removes from d and o
// what the plan determines, and narrows the hosts of o to those of the plan.
func (e *Executor) applyArgs(ctx context.Context, d *model.Definition, o *model.Options, files *osuser.Files) ([]string, error) {
	p, err := e.StoredPlan(ctx, &model.Request{RunSpec: model.RunSpec{Options: *o}})
	if err != nil {
		return nil, err
	}
	if wire.OlderRelease(p.Inputs.Release, e.Version) {
		return nil, model.UserError(e.OldPlan(p.Inputs.Release))
	}
	planned := p.Report.Hosts
	d.Limit, d.Tags, d.SkipTags, o.Limit = "", nil, nil, ""
	if o.Hosts != nil {
		chosen := slices.Sorted(slices.Values(o.Hosts))
		o.Hosts = slices.DeleteFunc(slices.Clone(planned), func(h string) bool { _, found := slices.BinarySearch(chosen, h); return !found })
		if len(o.Hosts) == 0 {
			return nil, model.Errorf("The plan has none of the hosts of this run.")
		}
	} else if len(model.Without(planned, o.Held)) < len(planned) || strings.Contains(p.Options.Limit, "@") { // a later hold, or a file that is gone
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

// narrowToPlanned follows applyArgs for a job with converge. It names the hosts of the apply in o, without
// those that convergence has changed since the plan: it also gives them the next release.
// required is for jobenv.RequiredHosts.
func (e *Executor) narrowToPlanned(ctx context.Context, s model.RunSpec, o *model.Options) (required []string, _ error) {
	if o.Plan == nil {
		return nil, nil
	}
	p, planErr := e.StoredPlan(ctx, &model.Request{RunSpec: s})
	history, err := e.History.Revisions(model.Unrestricted(ctx), s.Project, s.Job)
	if err := cmp.Or(planErr, err); err != nil {
		return nil, err
	}
	if o.Hosts == nil {
		o.Hosts = p.Report.Hosts
	}
	o.Hosts = slices.DeleteFunc(model.Without(o.Hosts, o.Held), func(host string) bool {
		if slices.Contains(p.Report.RunOnceHosts, host) {
			required = append(required, host)
			return false
		}
		return history.Hosts[host].Repeats && history.Hosts[host].Started.After(p.Report.Created)
	})
	if len(o.Hosts) == 0 {
		o.Limit = "!all"
	}
	return required, nil
}

// maxLimit is the length up to which a list of hosts is an argument. A longer one is a file.
const maxLimit = 2000

// plainHost reports whether a host's name matches only that host when used as a pattern.
func plainHost(name string) bool {
	return name != "" && !strings.ContainsAny(name[:1], "!&~@-") && !strings.ContainsAny(name, "*?[]:, \t\r\n\\")
}

// limitOf returns --limit for a run: the job's own limit, narrowed by the requested limit and hosts,
// without the held hosts.
// If names is set, the result is a list of hosts that must not match groups.
func limitOf(own string, o model.Options, files *osuser.Files) (limit string, names bool, err error) {
	pattern, err := runspec.Within(own, o.Limit)
	if err != nil || len(o.Hosts) == 0 {
		return withoutHeld(pattern, o.Held, files), false, err
	}
	hosts := slices.Sorted(slices.Values(model.Without(o.Hosts, o.Held)))
	if len(hosts) == 0 {
		return "", false, model.Errorf("The job is held on all hosts of this run.")
	}
	if text := strings.Join(hosts, ","); pattern == "" && len(text) <= maxLimit && !slices.ContainsFunc(hosts, func(h string) bool { return !plainHost(h) }) {
		return text, true, nil
	}
	if pattern != "" {
		pattern = strings.Join(inventory.SplitPatterns(pattern), ",") + ","
	}
	return pattern + "&@" + files.Add(strings.Join(hosts, "\n")+"\n"), false, nil
}

// adhocArgs returns the last arguments of an ad hoc command, or none for a playbook.
func adhocArgs(c *model.Command, secrets map[string]string, files *osuser.Files) ([]string, error) {
	if c == nil {
		return nil, nil
	}
	text := c.Args
	if c.Hidden {
		var ok bool
		if text, ok = secrets[runspec.ArgumentsName]; !ok {
			return nil, model.Errorf("The server restarted before this command started. Its arguments contain a secret and were not stored. Request it again.")
		}
	}
	args := option("--module-name", c.Module)
	if text != "" {
		args = append(args, "--args-file", files.Add(text))
	}
	if c.Become {
		args = append(args, "--become")
	}
	if c.BecomeUser != "" {
		args = append(args, option("--become-user", c.BecomeUser)...)
	}
	if c.Timeout > 0 {
		args = append(args, "--task-timeout", strconv.Itoa(c.Timeout))
	}
	if c.OneLine {
		args = append(args, "--one-line")
	}
	return append(args, "--", c.Pattern), nil
}

// withoutHeld removes hosts from a limit, which may be empty.
func withoutHeld(limit string, held []string, files *osuser.Files) string {
	if len(held) == 0 {
		return limit
	}
	parts := inventory.SplitPatterns(limit)
	if len(parts) == 0 {
		parts = []string{"all", "localhost"} // exclusions alone would also drop the implicit localhost
	}
	plain, lines := true, make([]string, len(held))
	for i, host := range held {
		lines[i] = "!" + host
		if !plainHost(host) {
			lines[i], plain = "!~^"+regexp.QuoteMeta(host)+"$", false
		}
	}
	if text := strings.Join(lines, ","); plain && len(text) <= maxLimit {
		return strings.Join(append(parts, text), ",")
	}
	return strings.Join(append(parts, "@"+files.Add(strings.Join(lines, "\n")+"\n")), ",")
}
