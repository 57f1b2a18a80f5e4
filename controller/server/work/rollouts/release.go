package rollouts

import (
	"context"
	"errors"
	"slices"
	"strings"

	"volant/controller/server/model"
	"volant/controller/server/work/executor"
	"volant/controller/server/work/pipeline"
	"volant/controller/server/work/runspec"
)

// releaseHosts tells the hosts of a rollout that has ended to remove its downloads, and that they
// may remove its undo data like any other. On a host that is not reached, both expire.
func (ro *Service) releaseHosts(ctx context.Context, q *model.Request, p *model.Pipeline) {
	if q.Options.Plan == nil || p.Kind != model.PipelineRollout {
		return
	}
	probe := probeOf(q)
	spec, id := q.RunSpec, runspec.DownloadsID(q.RunSpec, p.ID)
	ro.Work.Go(func() { // ends with revokeWithin, or with Run
		ctx, cancel := context.WithTimeout(model.Unrestricted(context.WithoutCancel(ctx)), executor.RevokeWithin)
		defer cancel()
		go func() { // ends with ctx
			select {
			case <-ro.Stopped:
				cancel()
			case <-ctx.Done():
			}
		}()
		hosts := ro.hostsWithDownloads(ctx, spec, p)
		hasDownloads := len(hosts) > 0
		if runspec.RolloutID(spec, p.ID) != "" {
			hosts = sortedSet(append(hosts, ro.changedHosts(ctx, p)...))
		}
		err := ro.releaseOn(ctx, spec, id, hosts)
		if err == nil && !hasDownloads {
			return
		}

		// A play may log in as another user than the inventory names.
		released, playsErr := ro.releaseInPlays(ctx, probe, id, hosts)
		if err != nil && len(model.Without(hosts, released)) > 0 {
			ro.Log.Warn("Some hosts keep the undo data or the downloads of a rollout that has ended. Release it with volant agent release-undo --rollout",
				"pipeline", p.ID, "rollout", id, "error", errors.Join(err, playsErr))
		}
	})
}

// hostsWithDownloads returns the hosts that may have packages for the waves. A wave that succeeds
// on all of its hosts removes theirs.
func (ro *Service) hostsWithDownloads(ctx context.Context, s model.RunSpec, p *model.Pipeline) (hosts []string) {
	if planned, err := ro.Requests.StoredPlan(ctx, &model.Request{RunSpec: s}); err != nil || !planned.HasPackages() {
		return nil
	}
	hasStarted := false
	for _, stage := range p.Stages {
		if stage.Kind != model.StageWave {
			continue
		}
		hasStarted = hasStarted || len(stage.Attempts) > 0
		succeededAtOnce := stage.State == model.StageSucceeded && len(stage.Attempts) == 1 && len(stage.Attempts[0].Failed) == 0
		if hasStarted && !succeededAtOnce {
			hosts = append(hosts, stage.Hosts...)
		}
	}
	return model.Without(sortedSet(slices.Concat(hosts, p.Held, p.Pending)), pipeline.Departed(p))
}

// changedHosts returns the hosts that may have undo data of the waves, including those that tasks were delegated to.
// It leaves out departed hosts.
func (ro *Service) changedHosts(ctx context.Context, p *model.Pipeline) (hosts []string) {
	for _, s := range p.Stages {
		for _, a := range s.Attempts {
			if s.Kind != model.StageWave || a.NotRun {
				continue
			}
			recorded, _ := ro.Requests.UndoHosts(ctx, a.Run) // without a record, the wave's own hosts remain
			hosts = slices.Concat(hosts, pipeline.Reached(p, s), recorded)
		}
	}
	return model.Without(sortedSet(hosts), pipeline.Departed(p))
}

// releaseInPlays is releaseOn with the logins of the plays. It returns the hosts that it has
// released.
func (ro *Service) releaseInPlays(ctx context.Context, q *model.Request, id string, hosts []string) ([]string, error) {
	project, j, err := ro.Requests.CurrentJob(q)
	if err != nil {
		return nil, err
	}
	spec, err := ro.Requests.BuildSpec(q.RunSpec, project, j, q.Content)
	if err != nil {
		return nil, err
	}
	spec.Options.Hosts = hosts
	return ro.Executor.ReleaseInPlays(ctx, spec, project, id)
}

func (ro *Service) releaseOn(ctx context.Context, s model.RunSpec, id string, hosts []string) error {
	if len(hosts) == 0 {
		return nil
	}
	project := ro.Projects.Get(s.Project)
	j, err := project.Job(s.Job)
	if err != nil {
		return err
	}
	d, err := runspec.DefinitionOf(j)
	if err != nil {
		return err
	}
	cmd, files, err := ro.Executor.HostCommand(ctx, project, d, []string{"agent", "release-undo", "--rollout=" + id, "--playbook-dir=" + runspec.PlaybookDir(j)})
	if err != nil {
		return err
	}
	vars, err := ro.Executor.VarArgs(ctx, model.RunSpec{Project: s.Project, Definition: d}, nil, files) // they may say how to connect
	if err != nil {
		return err
	}
	cmd.Args = slices.Concat(cmd.Args, vars, []string{"--limit=@" + files.Add(strings.Join(hosts, "\n")+"\n")})
	wait, err := ro.Executor.Start(cmd, files)
	if err != nil {
		return err
	}
	return wait() // its messages may hold secrets, which only the record of a run masks
}
