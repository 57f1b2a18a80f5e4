package undocmd

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"volant/controller/change/summary"
	"volant/controller/change/undo"
	"volant/controller/cli"
	"volant/controller/cli/setupcmd"
	"volant/controller/engine/health"
	"volant/controller/engine/run"
	"volant/controller/report/record"
	"volant/internal/jobenv"
)

// healthOptions replace or leave out the playbooks that are recorded with a run.
type healthOptions struct {
	Verify   string `placeholder:"FILE" help:"Playbook that checks each host after its undo, instead of the recorded one."`
	Drain    string `placeholder:"FILE" help:"Playbook that takes a host out of service before its undo, instead of the recorded one."`
	Undrain  string `placeholder:"FILE" help:"Playbook that returns a host to service after it has passed, instead of the recorded one."`
	NoVerify bool   `help:"Do not run the recorded verify playbook."`
	NoDrain  bool   `help:"Do not run the recorded drain and undrain playbooks."`
}

// resolvePlaybooks makes the given files independent of the working directory.
func (o *healthOptions) resolvePlaybooks(j *cli.Session) {
	for _, file := range []*string{&o.Verify, &o.Drain, &o.Undrain} {
		if *file != "" {
			*file = j.Absolute(*file)
		}
	}
}

// playbooks returns those that the undo of a plan uses.
func (o *healthOptions) playbooks(plan *undo.Plan) (used health.Playbooks) {
	recorded := plan.Playbooks()
	if !o.NoVerify {
		used.Verify = cmp.Or(o.Verify, recorded.Verify)
	}
	if !o.NoDrain {
		used.Drain = cmp.Or(o.Drain, recorded.Drain)
		used.Undrain = cmp.Or(o.Undrain, recorded.Undrain)
	}
	return used
}

// playbookArgs is the options' command line, for the record of an undo.
func (o *healthOptions) playbookArgs() (args []string) {
	for name, file := range map[string]string{"--verify": o.Verify, "--drain": o.Drain, "--undrain": o.Undrain} {
		if file != "" {
			args = append(args, name+"="+file)
		}
	}
	for name, on := range map[string]bool{"--no-verify": o.NoVerify, "--no-drain": o.NoDrain} {
		if on {
			args = append(args, name)
		}
	}
	slices.Sort(args)
	return args
}

// noteDrained tells the plan which hosts are still drained. With --no-drain, it only names them.
func (c *undoCall) noteDrained(j *cli.Session) error {
	if c.opt.Undrain == "" && c.plan.Playbooks().Undrain == "" {
		return nil
	}

	text, isGiven := j.Getenv(jobenv.Drained)
	hosts := jobenv.HostNames(text)
	if !isGiven {
		var err error
		if hosts, err = c.plan.LeftDrained(records(j)); err != nil {
			return fmt.Errorf("finding the hosts that are still drained: %w", err)
		}
	}

	if !c.opt.NoDrain {
		c.plan.AddDrained(hosts)
	} else if len(hosts) > 0 {
		c.notes = append(c.notes, fmt.Sprintf("With --no-drain, these hosts stay drained: %s.", summary.SomeHosts(hosts)))
	}
	return nil
}

// prepareHealth loads the playbooks of a request for the undo of a plan. It returns nil if there
// are none. The caller closes the result.
func prepareHealth(ctx context.Context, j *cli.Session, r run.Request, plan *undo.Plan) (*run.Health, error) {
	if !r.Health.Any() {
		return nil, nil
	}
	dir := cmp.Or(plan.PlaybookDir(), j.Dir)
	modules, err := setupcmd.FindModules(ctx, j, true, nil, dir)
	if err != nil {
		return nil, err
	}

	const withoutDrain = "Correct it, or add --no-drain to undo without draining."
	r.HealthHelp = map[record.HealthStep]string{
		record.StepVerify: "Correct it, or add --no-verify to undo without it.",
		record.StepDrain:  withoutDrain, record.StepUndrain: withoutDrain,
	}
	r.Diff = false
	if _, isGiven := j.Getenv(jobenv.OutOfService); !isGiven && r.Health.Drain != "" {
		r.Drained = plan.DrainedByAnyRun(records(j))
	}
	return j.PrepareHealth(ctx, modules, r, dir)
}
