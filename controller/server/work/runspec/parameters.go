package runspec

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"volant/controller/server/model"
)

// Parameters lists the parts of a spec that are set, as label and value, for pages and terminals.
// Prompts are shown separately.
func Parameters(s model.RunSpec) (rows [][2]string) {
	add := func(label string, values ...string) {
		if text := strings.Join(values, ", "); text != "" {
			if !model.Legible(text) {
				text = model.Quote(text)
			}
			rows = append(rows, [2]string{label, text})
		}
	}
	addIf := func(set bool, label string, value any) {
		if set {
			add(label, fmt.Sprint(value))
		}
	}
	o, r := s.Options, s.Rules
	if u := o.Undo; u != nil {
		yesNo := map[bool]string{false: "no", true: "yes"}
		add("Undo of run", u.Target())
		if u.Revert {
			add("Applies the changes again that a lockout reverted", "yes")
		}
		addIf(u.Override, "Overrides the causes that would leave a host alone", "yes")
		for _, item := range u.Keep {
			add("Keeps", item)
		}
		add("Restores revoked credentials", yesNo[u.Credentials])
		add("Repeats command handlers", yesNo[u.Handlers])
		add("Purges packages and their data", yesNo[u.Purge])
		add("Mixed hosts", u.MixedHosts())
		if u.SkipHTTPCheck {
			add("Skips the HTTP check", "yes")
		}
		addIf(u.NoVerify, "Skips the verify playbook", "yes")
		addIf(u.NoDrain, "Skips the drain and undrain playbooks", "yes")
	}
	if o.Remediation != nil {
		add("Repeats run", o.Remediation.Run)
	}
	if o.Converge != nil {
		add("Repeats request", fmt.Sprint(o.Converge.Release))
	}
	addRollbackRows(o, add)
	add("Commit", s.Content.Commit)
	add("Job defined by commit", s.Content.Base)
	add("Directory in the repository", s.Content.Path)
	add("Directory digest", s.Content.Directory)
	add("Lock digest", s.Content.Lock)
	for line := range strings.SplitSeq(s.Content.Branches, "\n") {
		add("Requirement", line)
	}
	add("Mode", map[bool]string{true: "check", false: "changes hosts"}[o.Check])
	if c := o.Command; c != nil {
		add("Host pattern", c.Pattern)
		add("Module", c.Module)
		add("Arguments", c.Args)
		addIf(c.Become, "Become", "yes")
		add("Become user", c.BecomeUser)
		addIf(c.Diff, "Diff", "yes")
		addIf(c.Forks > 0, "Requested forks", c.Forks)
		addIf(c.Timeout > 0, "Task timeout in seconds", c.Timeout)
		addIf(c.OneLine, "Output", "one line per host")
	}
	if o.Plan != nil {
		add("Plan digest", o.Plan.Digest)
	}
	if in := o.Step.Shown(); in != nil {
		add("Step of", in.Of...)
		add("Failed step", in.FailedStep)
		for _, result := range in.List() {
			add("Result "+result[0], result[1])
		}
	}
	addAlertRows(o.Alerts, add)
	add("Schedule", o.Schedule)
	add("Requested limit", o.Limit)
	add("Requested hosts", o.Hosts...)
	add("Requested ref", o.Ref)
	add("Requested inventory", o.Inventory)
	add("Requested tags", o.Tags...)
	add("Also skipped tags", o.SkipTags...)
	addIf(o.Verbosity > 0, "Verbosity", o.Verbosity)
	addIf(o.Force, "Overrides", "maintenance windows and pause")
	d := s.Definition
	if d == nil {
		return rows
	}
	add("Playbooks", d.Playbooks...)
	if !o.Check {
		add("Drains hosts with", d.Drain)
		add("Verifies hosts with", d.Verify)
		add("Undrains hosts with", d.Undrain)
	}
	addPipelineRows(d, add)
	if s.Options.Ref == "" || s.Content.Lock == "" { // otherwise the lock of that ref selects it
		add("Behaves like ansible-core", d.CoreBehavior)
	}
	addIf(o.Inventory == "", "Inventories", strings.Join(d.Inventories, ", "))
	add("Job limit", d.Limit)
	addIf(o.Tags == nil, "Tags", strings.Join(d.Tags, ", "))
	add("Skipped tags", d.SkipTags...)
	addIf(d.Diff, "Diff", "yes")
	addIf(d.PlanPrivateDiffs, "Diffs of private files", "shown to approvers")
	addIf(d.Forks > 0, "Forks", d.Forks)
	for _, name := range slices.Sorted(maps.Keys(d.Vars)) {
		add("Variable "+name, string(d.Vars[name]))
	}
	for _, name := range slices.Sorted(maps.Keys(d.Secrets)) {
		add("Variable "+name, "the secret "+d.Secrets[name])
	}
	for _, name := range slices.Sorted(maps.Keys(d.Env)) {
		add("Environment variable "+name, d.Env[name].String())
	}
	addIf(d.RevertOnLockout > 0, "Revert on lockout", d.RevertOnLockout)
	addIf(d.Updates, "Collects updates", "yes")
	if d.Watch != nil {
		add("Watch", map[bool]string{false: "yes", true: "yes, and runs install a root watcher"}[d.Watch.Root])
	}
	if d.Converge != nil {
		add("Converge", "yes: hosts that arrive or return later get the released revision")
		addIf(d.Converge.RunOnce, "Tasks with run_once", "may change something in each convergence run")
		addIf(d.Converge.ExactPackages, "New hosts", "fail without the released versions of packages")
	}
	add("SSH key", d.SSHKey)
	add("Vault passwords", d.Vault...)
	add("Approving team", r.Approve)
	for _, w := range r.Windows {
		add("Maintenance window", w.String())
	}
	addIf(r.StrictCheck, "Strict check", "yes")
	addIf(r.Parallel, "Parallel", "yes")
	addIf(r.Concurrent, "Concurrent", "yes")
	addIf(r.Retry, "Retry", "yes")
	addIf(r.Timeout > 0, "Timeout", r.Timeout)
	addIf(r.StopAboveHosts > 0, "Maximum failed hosts", r.StopAboveHosts)
	addIf(r.StopAbovePercent > 0, "Maximum percentage of failed hosts", r.StopAbovePercent)
	return rows
}

// addAlertRows adds the alerts of a request to the rows of its spec.
func addAlertRows(alerts []model.Alert, add func(label string, values ...string)) {
	for _, a := range alerts {
		add("Alert", a.Host, "firing since "+a.StartsAt.Format(time.RFC3339), "fingerprint "+a.Fingerprint)
		add("Alert labels", QuotedPairs(a.Labels)...)
		add("Alert annotations", QuotedPairs(a.Annotations)...)
	}
}

// QuotedPairs returns "name: value" for each entry, quoted and sorted.
func QuotedPairs(texts map[string]string) (pairs []string) {
	for _, name := range slices.Sorted(maps.Keys(texts)) {
		pairs = append(pairs, model.Quote(name)+": "+model.Quote(texts[name]))
	}
	return pairs
}

// addRollbackRows adds the rollback of a request, and its inventory, to the rows of its spec.
func addRollbackRows(o model.Options, add func(label string, values ...string)) {
	if r := o.Rollback; r != nil {
		add("Rollback", r.Direction())
		add("Repeats request", fmt.Sprint(r.Release))
		if len(r.Unselected) > 0 {
			add("Hosts that keep the rejected revision", model.HostList(r.Unselected))
		}
		if r.SkipUnreachable {
			add("Unreachable hosts", "are left out until they return")
		}
		if r.NoDrain {
			add("Drain and undrain", "are left out")
		}
		if r.RunOnce {
			add("Tasks with run_once", "may change something")
		}
	}
	if later := o.LaterInventory; later != nil {
		add("Inventory and rules from commit", later.Commit)
		add("Variable files from that commit", later.Variables...)
	}
}

// addPipelineRows describes the plan, rollout, steps and slices of a definition.
// add omits empty values.
func addPipelineRows(d *model.Definition, add func(label string, values ...string)) {
	number := func(n int) string { return amountText(model.Amount{Hosts: n}) }
	var steps, waves []string
	for _, s := range d.Steps {
		steps = append(steps, s.Job)
		if s.Approve != "" {
			steps[len(steps)-1] = "approval by " + s.Approve
		}
	}
	add("Steps", steps...)
	add("Step on failure", d.OnFailure)
	add("Slices", number(d.Slices))
	add("Slice size", number(d.SliceSize))
	if d.Plan {
		add("Held to a plan", "yes")
	}
	r := d.Rollout
	if r == nil {
		return
	}
	for _, w := range r.Waves {
		switch {
		case w.Canary && w.Pattern != "":
			waves = append(waves, "canary of "+w.Pattern)
		case w.Pattern != "":
			waves = append(waves, "hosts of "+w.Pattern)
		case w.Canary:
			waves = append(waves, "canary")
		case w.Approve != "":
			waves = append(waves, "approval by "+w.Approve)
		default:
			waves = append(waves, amountText(w.Amount))
		}
	}
	add("Waves", waves...)
	add("Maximum canaries", number(r.MaxCanaries))
	add("Failure domain", r.By)
	add("Maximum hosts per domain", number(r.MaxPerDomain))
	if r.Bake > 0 {
		add("Bake time", r.Bake.String())
	}
	add("Failure budget", amountText(r.MaxFailures))
	for _, g := range r.Gates {
		parts := []string{strings.TrimSpace(g.Query)}
		if g.Min != nil {
			parts = append(parts, fmt.Sprint("min ", *g.Min))
		}
		if g.Max != nil {
			parts = append(parts, fmt.Sprint("max ", *g.Max))
		}
		parts = append(parts, "host label "+g.HostLabel)
		if g.Prometheus != "" {
			parts = append(parts, "Prometheus "+g.Prometheus)
		}
		add("Gate "+g.Name, parts...)
	}
	add("On failure", r.OnFailure())
	add("An undo repeats command handlers", map[bool]string{false: "no", true: "yes"}[r.UndoHandlers])
	if r.UndoOverride {
		add("The undo after a failure overrides the causes that would leave a host alone", "yes")
	}
}

// amountText returns "" for the zero amount.
func amountText(a model.Amount) string {
	switch {
	case a.Percent > 0:
		return fmt.Sprint(a.Percent, "%")
	case a.Hosts > 0:
		return strconv.Itoa(a.Hosts)
	}
	return ""
}
