package executor

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"volant/controller/server/model"
)

// rolloutID is wire.UndoScope.Rollout for the waves of a pipeline, or "" if it never undoes them by itself.
// The run of the plan tells apart the pipelines of different servers.
func rolloutID(s model.RunSpec, pipeline int64) string {
	if d := s.Definition; d == nil || d.Rollout == nil || !d.Rollout.Undo || s.Options.Plan == nil {
		return ""
	}
	return fmt.Sprintf("%s-%d", s.Options.Plan.Run, pipeline)
}

// releaseUndoData tells the hosts of a rollout that has ended that they may remove its undo data like
// any other. A host that is not reached does so after wire.MaxRollout.
func (e *Executor) releaseUndoData(ctx context.Context, q *model.Request, p *model.Pipeline) {
	id := rolloutID(q.RunSpec, p.ID)
	if id == "" || p.Kind != model.PipelineRollout {
		return
	}
	spec := q.RunSpec
	e.work.Go(func() { // ends with revokeWithin, or with Run
		ctx, cancel := context.WithTimeout(model.Unrestricted(context.WithoutCancel(ctx)), revokeWithin)
		defer cancel()
		go func() { // ends with ctx
			select {
			case <-e.done:
				cancel()
			case <-ctx.Done():
			}
		}()
		if err := e.releaseOn(ctx, spec, id, e.changedHosts(ctx, p)); err != nil {
			e.Log.Warn("Some hosts keep the undo data of a rollout that has ended. Release it with volant agent release-undo --rollout",
				"pipeline", p.ID, "rollout", id, "error", err)
		}
	})
}

// changedHosts returns the hosts that may have undo data of the waves, including those that tasks were delegated to.
func (e *Executor) changedHosts(ctx context.Context, p *model.Pipeline) (hosts []string) {
	for _, s := range p.Stages {
		for _, a := range s.Attempts {
			if s.Kind != model.StageWave || a.NotRun {
				continue
			}
			recorded, _ := e.UndoHosts(ctx, a.Run) // without a record, the wave's own hosts remain
			hosts = slices.Concat(hosts, s.Hosts, recorded)
		}
	}
	slices.Sort(hosts)
	return slices.Compact(hosts)
}

func (e *Executor) releaseOn(ctx context.Context, s model.RunSpec, id string, hosts []string) error {
	if len(hosts) == 0 {
		return nil
	}
	project := e.Projects.Get(s.Project)
	j, err := project.Job(s.Job)
	if err != nil {
		return err
	}
	d, err := DefinitionOf(j)
	if err != nil {
		return err
	}
	cmd, files, err := e.hostCommand(ctx, project, d, []string{"agent", "release-undo", "--rollout=" + id, "--playbook-dir=" + playbookDir(j)})
	if err != nil {
		return err
	}
	vars, err := e.varArgs(ctx, model.RunSpec{Project: s.Project, Definition: d}, nil, files) // they may say how to connect
	if err != nil {
		return err
	}
	cmd.Args = slices.Concat(cmd.Args, vars, []string{"--limit=@" + files.Add(strings.Join(hosts, "\n")+"\n")})
	if err := files.Start(cmd); err != nil {
		return err
	}
	return cmd.Wait() // its messages may hold secrets, which only the record of a run masks
}
