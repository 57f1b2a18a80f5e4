package executor

import (
	"context"
	"fmt"
	"maps"
	"os/exec"
	"slices"
	"strings"

	"volant/controller/change/plan"
	"volant/controller/server/model"
	"volant/controller/server/setup/projects"
	"volant/controller/server/work/runspec"
	"volant/internal/jobenv"
	"volant/wire"
)

// PassHealth gives a run that changes hosts the playbooks verify, drain and undrain of its
// revision, and a wave the baseline. It is not part of Command, because listings use that too. An
// undo finds the playbooks in the record of its run.
func (e *Executor) PassHealth(ctx context.Context, s model.RunSpec, cmd *exec.Cmd) error {
	d, o := s.Definition, s.Options
	if o.RunsJob() {
		used := d.HealthPlaybooks
		if !s.Drains() {
			used.Drain, used.Undrain = "", ""
		}
		for _, option := range [][2]string{{"--verify", used.Verify}, {"--drain", used.Drain}, {"--undrain", used.Undrain}} {
			if option[1] != "" {
				cmd.Args = append(cmd.Args, option[0]+"="+option[1])
			}
		}
	}
	if o.RunsJob() && o.Parent != nil && o.Parent.Kind == model.StageWave {
		cmd.Env = append(cmd.Env, jobenv.Baseline+"=true")
	}
	if !s.Drains() && o.Undo == nil {
		return nil
	}

	out, err := e.outOfService(ctx, s)
	if err != nil {
		return fmt.Errorf("reading the drained hosts of the project %s: %w", s.Project, err)
	}
	cmd.Env = append(cmd.Env, jobenv.OutOfService+"="+strings.Join(out, "\n"))

	drained, err := e.drainedHosts(ctx, s)
	if err != nil {
		return err
	}
	cmd.Env = append(cmd.Env, jobenv.Drained+"="+strings.Join(drained, "\n"))

	// A repair of one host after another could take all of them out of service. Convergence waits
	// instead, and a pipeline stops by itself.
	isAutomatic := s.Requester.Kind.IsTrigger() && s.Drains() && o.Undo == nil && o.Parent == nil && o.Converge == nil
	others := model.Without(drained, slices.Sorted(slices.Values(o.Hosts)))
	if isAutomatic && len(o.Hosts) > 0 && len(others) > 0 {
		return model.Errorf("Still drained: %s. This run would drain a further host. Repair the drained hosts, and run the job on them.", model.HostList(others))
	}
	if len(drained) == 0 || o.Undo != nil || o.Converge != nil {
		return nil
	}
	return e.refuseBesideHeld(ctx, s, drained)
}

// refuseBesideHeld fails if a run would leave out a drained host because the job is held on it, as
// after an undo that left it alone. The run would drain the other hosts while that one is out.
func (e *Executor) refuseBesideHeld(ctx context.Context, s model.RunSpec, drained []string) error {
	held, err := e.DB.HostsHeldFor(model.Unrestricted(ctx), s)
	if err != nil {
		return fmt.Errorf("reading the holds of the drained hosts: %w", err)
	}
	if hosts := model.Within(drained, held); len(hosts) > 0 {
		return model.Errorf("Drained and held: %s. This run would drain a further host. Roll the job back, complete the undo, or release the hold.", model.HostList(hosts))
	}
	return nil
}

// DrainedInPlan returns the sorted hosts of a plan that its run would undrain. They need that run
// even if they would not change, as after a repair by hand.
func (e *Executor) DrainedInPlan(ctx context.Context, s model.RunSpec, report *plan.Report) ([]string, error) {
	if !s.Drains() {
		return nil, nil
	}
	drained, err := e.drainedHosts(ctx, s)
	return slices.DeleteFunc(drained, func(host string) bool { return !slices.Contains(report.Hosts, host) }), err
}

// drainedHosts returns the sorted hosts of a spec's inventory that its job has left drained.
func (e *Executor) drainedHosts(ctx context.Context, s model.RunSpec) ([]string, error) {
	if s.Options.Inventory != "" { // its names belong to other hosts
		return nil, nil
	}
	drained, err := e.DB.DrainedHosts(model.Unrestricted(ctx), s.Project, s.Job)
	if err != nil {
		return nil, fmt.Errorf("reading the drained hosts of %s: %w", s.FullName(), err)
	}
	return slices.Sorted(maps.Keys(drained)), nil
}

// outOfService returns the hosts for jobenv.OutOfService. A new host has yet to serve, so it can
// replace hosts that are all down.
func (e *Executor) outOfService(ctx context.Context, s model.RunSpec) ([]string, error) {
	if s.Options.Inventory != "" { // its names belong to other hosts
		return nil, nil
	}
	hosts, err := e.DB.DrainedInProject(model.Unrestricted(ctx), s.Project)
	if c := s.Options.Converge; c != nil && c.New {
		hosts = append(hosts, s.Options.Hosts...)
	}
	return hosts, err
}

// Baseline is what worked on a host before a run, as in record.Health.
type Baseline struct {
	Since   string
	Stopped []string
}

// baselinesVariable has the baselines by host while they are checked.
const baselinesVariable = "volant_baselines"

// CheckBaselines compares hosts with their baselines once, and returns the problems of each, which
// are untrusted. A host that has not answered has no entry. p and secrets are as for Command.
func (e *Executor) CheckBaselines(ctx context.Context, s model.RunSpec, p *projects.Project, secrets map[string]string,
	baselines map[string]Baseline,
) (map[string][]string, error) {
	byHost := map[string]any{}
	for host, b := range baselines {
		stopped := []any{}
		for _, unit := range b.Stopped {
			stopped = append(stopped, runspec.Literal(unit))
		}
		byHost[host] = map[string]any{"since": runspec.Literal(b.Since), "stopped": stopped} // hosts have written both
	}
	s.Definition = new(*s.Definition)
	vars := map[string]any{}
	maps.Copy(vars, s.Definition.ExtraVars)
	vars[baselinesVariable] = byHost
	s.Definition.ExtraVars = vars
	s.Options.Hosts = slices.Sorted(maps.Keys(baselines))

	// A play with connection: local would judge the server. An empty baseline fails its task.
	answers, err := e.runInPlays(ctx, s, p, secrets, jobenv.InspectionTask{Module: wire.BaselineModule, Become: true, Args: map[string]string{
		"since":   "{{ '' if ansible_connection | default('') == 'local' else " + baselinesVariable + "[inventory_hostname].since }}",
		"stopped": "{{ " + baselinesVariable + "[inventory_hostname].stopped }}",
		"ignore":  "{{ patch_ignore_failed | default([]) }}",
		"watch":   "false",
	}})

	found := map[string][]string{}
	for _, answer := range answers {
		// The login of another play may see less.
		if len(answer.Problems) >= len(found[answer.Host]) {
			found[answer.Host] = answer.Problems
		}
	}
	return found, err
}
