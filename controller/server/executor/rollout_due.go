package executor

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"os/exec"
	"slices"

	"volant/controller/record"
	"volant/controller/server/model"
	"volant/controller/server/osuser"
	"volant/controller/server/pipeline"
	"volant/controller/server/store"
)

// passDue tells a run that makes or continues a plan what the job's earlier applies have left due.
// The run may work as a user who cannot read their records, or on another server.
func (e *Executor) passDue(ctx context.Context, s model.RunSpec, cmd *exec.Cmd, files *osuser.Files) error {
	digest := ""
	if o := s.Options; o.Plan != nil && o.Parent != nil && o.Parent.Repeat {
		digest = o.Plan.Digest
	} else if !o.MakesPlan() {
		return nil
	}
	runs, err := e.DB.Runs(ctx, model.RunQuery{Job: s.FullName(), Check: "no", Since: e.Now().Add(-record.DueWithin)})
	if err != nil {
		return err
	}
	for len(runs) > 0 && slices.Contains([]record.State{record.StateOK, record.StateChanged}, runs[len(runs)-1].State) {
		runs = runs[:len(runs)-1] // nothing is due before the first failure
	}
	due := record.LatestDue(func(yield func(*record.Summary) bool) {
		for _, run := range runs {
			_, summary, readErr := e.History.Summary(ctx, run.ID)
			if errors.Is(readErr, store.ErrUnavailable) {
				err = readErr
				return
			}
			if readErr == nil && run.Sender == "" && summary.Variant.Inventory == VariantOf(s.Options).Inventory && !yield(summary) {
				return
			}
		}
	}, digest)
	text, encodeErr := json.Marshal(due)
	cmd.Env = append(cmd.Env, record.DueVariable+"="+files.Add(string(text)))
	return cmp.Or(err, encodeErr)
}

// judgeDue adds the hosts on which the run of a wave has left a handler due. They count as failed.
func judgeDue(ended *pipeline.Ended, r *record.Report, s model.Stage) {
	if s.Kind != model.StageWave || ended.Outcome != pipeline.HostsFailed {
		return
	}
	due, err := r.ReadDue()
	for _, host := range pipeline.Hosts(s) {
		failed := slices.Contains(ended.Failed, host)
		if state := due[host]; state != nil && state.HasHandlers() || err != nil && failed {
			ended.Due = append(ended.Due, host)
			if !failed {
				ended.Failed = append(ended.Failed, host)
			}
		}
	}
	if len(ended.Due) > 0 {
		ended.Message += " Handlers are still due on " + hostList(ended.Due) + "."
	}
}
