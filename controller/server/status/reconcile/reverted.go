package reconcile

import (
	"context"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/status"
	"volant/controller/server/storage/store"
)

// An undo leaves its hosts with pending changes, since the project still has what the run applied.
// That ends when a commit reverts it.

// revertedKey has all that the result of isReverted depends on.
type revertedKey struct{ undone, revision, commit string }

// noteReverted replaces the event of a complete undo where the project is again as in the revision
// of the host.
func (rc *Service) noteReverted(ctx context.Context, e *evidence) error {
	commit := rc.Projects.Commit(e.project)
	byKey := map[revertedKey]bool{}
	var hosts []string
	for host := range e.results {
		undo, applied := e.stored(host, model.ReasonUndone).Undo, e.history.Hosts[host]
		isWhole := undo.State == string(record.HostUndone) && !applied.Incomplete && applied.PartOf == ""
		if commit == "" || !isWhole {
			continue
		}

		key := revertedKey{undo.Target, applied.Revision, commit}
		reverted, err := recall(byKey, e.memory.reverted, key, func() (bool, error) { return rc.isReverted(ctx, e, key) })
		if err != nil {
			return err
		}
		if reverted {
			hosts = append(hosts, host)
		}
	}
	e.memory.reverted = byKey
	if len(hosts) == 0 {
		return nil
	}

	defer rc.Changed()
	return rc.DB.Update(ctx, func(tx *store.Tx) error {
		return tx.ChangeFactsOf(ctx, e.jobID, hosts, rc.Now(), func(host string, f *status.Facts) {
			if event, stands := f.Event(model.ReasonUndone); stands && event.Run == e.stored(host, model.ReasonUndone).Run {
				f.End(event.Kind)
				event.Kind = model.ReasonUndoReverted
				f.Set(event)
			}
		})
	})
}

// isReverted reports whether the project has lost the change of an undone run, and is as in a
// revision.
func (rc *Service) isReverted(ctx context.Context, e *evidence, key revertedKey) (bool, error) {
	r := e.history.ByID(key.revision)
	undone, err := rc.DB.RequestOfRun(ctx, key.undone)
	if undone == nil || r == nil || undone.Content.Commit == key.commit {
		return false, err
	}
	present, _, err := rc.Projects.Content(rc.Projects.Get(e.project))
	if err != nil {
		return false, err
	}

	isPresent := func(content model.Content) (bool, error) {
		return rc.Requests.Rollbacks().Equivalent(ctx, e.project, e.job.Name, key.undone, content, present)
	}
	if stillApplies, err := isPresent(undone.Content); stillApplies || err != nil {
		return false, err
	}
	return isPresent(r.Content)
}
