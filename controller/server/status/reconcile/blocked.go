package reconcile

import (
	"context"
	"fmt"
	"slices"

	"volant/controller/server/model"
	"volant/controller/server/setup/jobs"
	"volant/controller/server/status/converge"
	"volant/controller/server/storage/store"
)

// Users rely on follow, and do not look at a job that has it. So a host on which it waits for a
// user is a failure of the job, which Fleet shows and which notifies.

const waitEmptied = "The group %s has become empty, which is not followed. Run the job to apply that. If that is normal for the group, first add it to allow_empty of converge."

// allowsEmpty reports whether both the job and its release allow a group to become empty.
func (s *survey) allowsEmpty(j *jobs.Job, group string) bool {
	return slices.Contains(j.Converge.AllowEmpty, group) && slices.Contains(s.allowEmpty, group)
}

func (e *evidence) allowsEmpty(group string) bool { return e.survey.allowsEmpty(e.job, group) }

// reportBlocked records or clears the failure of a job whose followed changes wait for a user.
func (rc *Service) reportBlocked(ctx context.Context, e *evidence, f converge.Facts, state converge.State) error {
	undecided := !e.knowsPresent() || f.Rollout != 0 // a rollout may apply the changes
	if undecided && len(e.job.Converge.Follow) > 0 {
		return nil
	}
	message, err := rc.Advise(ctx, e.project+"/"+e.job.Name, describeBlocked(f.Doubts, state))
	if err != nil {
		return err
	}
	return rc.setBlocked(ctx, e.project, e.job.Name, message)
}

// describeBlocked returns the message of that failure, or "".
func describeBlocked(doubts map[string]converge.Doubt, state converge.State) string {
	var hosts []string
	for host, doubt := range doubts {
		c := state[host]
		waitsWithCause := c.State == model.ConvergencePending && c.Cause != "" && c.Why != ""
		isBehind := c.State == model.ConvergencePending || c.State == model.ConvergenceFailed
		isSplit := doubt.Split && isBehind && !c.Unselected
		if isSplit || (doubt.Blocked && waitsWithCause) {
			hosts = append(hosts, host)
		}
	}
	if len(hosts) == 0 {
		return ""
	}

	slices.Sort(hosts)
	if doubt := doubts[hosts[0]]; doubt.Split {
		return fmt.Sprintf("No change is followed on %s. %s: %s %s", model.HostList(hosts), hosts[0], doubt.Text(), doubt.Wait)
	}
	return fmt.Sprintf("No change is followed on %s until a user acts. %s: %s", model.HostList(hosts), hosts[0], state[hosts[0]].Why)
}

// setBlocked stores the message of that failure, or clears it for "".
func (rc *Service) setBlocked(ctx context.Context, project, job, message string) error {
	current, err := rc.DB.Failures(ctx)
	recorded := ""
	for _, c := range current {
		if c.Project == project && c.Job == job && c.Kind == model.FailureFollow {
			recorded = c.Message
		}
	}
	if err != nil || recorded == message {
		return err
	}

	defer rc.Changed()
	f := model.Failure{Project: project, Job: job, Kind: model.FailureFollow, Message: message, Since: rc.Now()}
	return rc.DB.Update(ctx, func(tx *store.Tx) error { return tx.SetFailure(ctx, "", f) })
}
