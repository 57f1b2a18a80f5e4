package executor

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"os/exec"
	"slices"

	"volant/controller/change/versions"
	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/storage/osuser"
	"volant/controller/server/storage/store"
	"volant/controller/server/work/runspec"
	"volant/internal/jobenv"
)

// PassPackageVersions tells the runs of a release which versions of packages its other runs have
// installed, and the first wave of a rollout which hosts must download theirs.
func (e *Executor) PassPackageVersions(ctx context.Context, s model.RunSpec, cmd *exec.Cmd, files *osuser.Files) (err error) {
	ctx = model.Unrestricted(ctx)
	var handover *versions.Handover
	switch o := s.Options; {
	case o.Rollback != nil && (o.RunsJob() || o.MakesPlan()):
		handover, err = e.versionsForRollback(ctx, s)
	case !o.RunsJob():
	case o.Plan != nil && o.Parent != nil && o.Parent.Kind == model.StageWave:
		handover, err = e.versionsForWave(ctx, s)
	case o.Plan != nil && s.LeavesHostsPending(): // hosts that catch up need its versions
		handover = &versions.Handover{}
	case o.Plan == nil && o.Converge != nil:
		handover, err = e.versionsOfRelease(ctx, o.Converge)
		if o.Converge.Returned || (o.Parent != nil && o.Parent.Kind == model.StageRollback) { // no gate follows it
			handover = withoutUpgrades(handover)
		}
	case o.Plan == nil && o.Remediation != nil && o.Remediation.Run != "":
		handover, err = e.versionsForRepair(ctx, o.Remediation.Run)
	}
	if handover == nil || err != nil {
		return err
	}
	text, err := json.Marshal(handover)
	cmd.Env = append(cmd.Env, jobenv.PackageVersions+"="+files.Add(string(text)))
	return err
}

// withoutUpgrades sets NoUpgrades. handover may be nil.
func withoutUpgrades(handover *versions.Handover) *versions.Handover {
	handover = cmp.Or(handover, &versions.Handover{})
	handover.NoUpgrades = true
	return handover
}

// versionsForRollback limits the plan and the runs of a requested rollback to the versions of the
// release that it returns to.
func (e *Executor) versionsForRollback(ctx context.Context, s model.RunSpec) (*versions.Handover, error) {
	o := s.Options
	handover, err := e.versionsOfRelease(ctx, &model.ConvergenceRun{Release: o.Rollback.Release})
	handover = withoutUpgrades(handover)
	isWave := o.Plan != nil && o.Parent != nil && o.Parent.Kind == model.StageWave
	if err != nil || !isWave {
		return handover, err
	}

	wave, err := e.versionsForWave(ctx, s)
	wave = withoutUpgrades(wave)
	wave.Known = slices.Concat(handover.Known, wave.Known)
	return wave, err
}

func (e *Executor) versionsForWave(ctx context.Context, s model.RunSpec) (*versions.Handover, error) {
	planned, err := e.StoredPlan(ctx, &model.Request{RunSpec: s})
	if err != nil || !planned.HasPackages() {
		return nil, err
	}
	p, err := e.DB.Pipeline(ctx, s.Options.Parent.Pipeline)
	if p == nil {
		return nil, err
	}

	handover := &versions.Handover{Rollout: runspec.DownloadsID(s, p.ID)}
	runs := runsOfWaves(p)
	if len(runs) == 0 {
		var hosts []string
		for _, stage := range p.Stages {
			hosts = append(hosts, model.Without(stage.Hosts, stage.Departed)...)
		}
		slices.Sort(hosts)
		handover.Download = model.Within(model.Without(planned.Downloads(), s.Options.Held), hosts)
	}
	if handover.Known, err = e.latestVersions(ctx, runs); err != nil && !errors.Is(err, store.ErrUnavailable) {
		err = model.Errorf("The versions of the packages that earlier waves installed cannot be read: %v", err)
	}
	return handover, err
}

// versionsOfRelease returns nil for a release that has not fixed any version.
func (e *Executor) versionsOfRelease(ctx context.Context, c *model.ConvergenceRun) (*versions.Handover, error) {
	q, err := e.DB.Request(ctx, c.Release)
	if q != nil && q.Options.Rollback != nil {
		handover, err := e.versionsOfRelease(ctx, &model.ConvergenceRun{Release: q.Options.Rollback.Release, New: c.New})
		if !c.New { // a new host is set up as under that release
			handover = withoutUpgrades(handover)
		}
		return handover, err
	}
	if q == nil || q.Options.Plan == nil {
		return nil, err
	}
	var runs []string
	if q.PipelineKind() == "" {
		runs = append(runs, q.Run)
	} else if p, err := e.DB.Pipeline(ctx, q.ID); p != nil {
		runs = runsOfWaves(p)
	} else if err != nil {
		return nil, err
	}

	known, err := e.latestVersions(ctx, slices.DeleteFunc(runs, func(run string) bool { return run == "" }))
	switch {
	case errors.Is(err, store.ErrUnavailable):
		return nil, err
	case len(known) == 0 && err == nil:
		return nil, nil
	}
	exact := q.Converges() && q.Definition.Converge.ExactPackages
	return &versions.Handover{Known: known, NewHosts: c.New, Lenient: c.New && !exact, Lost: err != nil}, nil
}

// versionsForRepair returns the versions of the run that a repair repeats, or nil if that has fixed
// none or its record is gone.
func (e *Executor) versionsForRepair(ctx context.Context, run string) (*versions.Handover, error) {
	q, err := e.DB.RequestOfRun(ctx, run)
	if err != nil {
		return nil, err
	}
	known, err := e.latestVersions(ctx, []string{run})
	switch {
	case errors.Is(err, store.ErrUnavailable):
		return nil, err
	case q != nil && q.Options.Rollback != nil:
		return &versions.Handover{Known: known, NoUpgrades: true}, nil
	case len(known) == 0:
		return nil, nil
	}
	return &versions.Handover{Known: known}, nil
}

// runsOfWaves returns the runs of a pipeline that may have changed hosts, the earliest first.
func runsOfWaves(p *model.Pipeline) (runs []string) {
	for _, stage := range p.Stages {
		for _, a := range stage.Attempts {
			if (stage.Kind == model.StageWave || stage.Kind == model.StageSlice) && a.Run != "" && !a.NotRun {
				runs = append(runs, a.Run)
			}
		}
	}
	return runs
}

// latestVersions returns the versions in the last record that has any. Each wave repeats those of
// the earlier ones.
func (e *Executor) latestVersions(ctx context.Context, runs []string) ([]record.Packages, error) {
	for _, run := range slices.Backward(runs) {
		_, summary, err := e.History.Summary(ctx, run)
		if err != nil {
			return nil, err
		}
		if lines, err := record.ReadPackages(summary.Path); len(lines) > 0 || err != nil {
			return lines, err
		}
	}
	return nil, nil
}
