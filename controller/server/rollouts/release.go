package rollouts

import (
	"context"
	"slices"
	"strings"

	"volant/controller/server/executor"
	"volant/controller/server/model"
	"volant/controller/server/pipeline"
	"volant/controller/server/runspec"
)

// releaseUndoData tells the hosts of a rollout that has ended that they may remove its undo data like
// any other. A host that is not reached does so after wire.MaxRollout.
func (ro *Service) releaseUndoData(ctx context.Context, q *model.Request, p *model.Pipeline) {
	id := runspec.RolloutID(q.RunSpec, p.ID)
	if id == "" || p.Kind != model.PipelineRollout {
		return
	}
	spec := q.RunSpec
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
		if err := ro.releaseOn(ctx, spec, id, ro.changedHosts(ctx, p)); err != nil {
			ro.Log.Warn("Some hosts keep the undo data of a rollout that has ended. Release it with volant agent release-undo --rollout",
				"pipeline", p.ID, "rollout", id, "error", err)
		}
	})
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
