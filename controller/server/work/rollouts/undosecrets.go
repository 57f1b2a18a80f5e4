package rollouts

import (
	"context"
	"fmt"
	"slices"

	"volant/controller/server/model"
	"volant/controller/server/work/pipeline"
)

// refuseSplitSecret refuses the undo of a release whose hosts have since followed a secret that
// another job uses too. Only this job's hosts would get the earlier value back.
func (ro *Service) refuseSplitSecret(ctx context.Context, q *model.Request, p *model.Pipeline) error {
	followsSecrets := q.Converges() && slices.Contains(q.Definition.Converge.Follow, model.FollowSecrets)
	project := ro.Projects.Get(q.Project)
	if !followsSecrets || !pipeline.HasReleased(p) || project == nil {
		return nil
	}

	rotated, err := ro.rotatedSecrets(ctx, q, p)
	if err != nil {
		return err
	}
	for _, job := range project.Jobs {
		for _, secret := range job.SecretNames() {
			if job.Name != q.Job && rotated[secret] {
				return model.Conflict(fmt.Sprintf("The undo would put back an earlier value of the secret %s, which the job %s uses too. "+
					"Roll back instead, which keeps the present value: volant rollback %s", secret, job.Name, q.FullName()))
			}
		}
	}
	return nil
}

// rotatedSecrets returns the secrets that have several values in the runs of a release.
func (ro *Service) rotatedSecrets(ctx context.Context, q *model.Request, p *model.Pipeline) (map[string]bool, error) {
	later, err := ro.laterRuns(ctx, q)
	if err != nil {
		return nil, err
	}
	var runs []string
	for _, stage := range p.Stages {
		runs = append(runs, stage.LastRun())
	}
	for _, r := range later {
		runs = append(runs, r.Run)
	}
	sets, err := ro.DB.RunInputSets(ctx, runs)
	if err != nil {
		return nil, err
	}

	rotated := map[string]bool{}
	digests := map[string]string{} // by secret
	for _, set := range sets {
		snapshot, err := ro.History.Snapshot(ctx, set.Digest)
		if err != nil {
			return nil, err
		}
		if snapshot == nil {
			continue
		}
		for _, secret := range snapshot.Secrets() {
			digest := snapshot.SecretDigest(secret)
			if other, seen := digests[secret]; seen && other != digest {
				rotated[secret] = true
			}
			digests[secret] = digest
		}
	}
	return rotated, nil
}
