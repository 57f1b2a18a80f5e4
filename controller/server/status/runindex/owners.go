package runindex

import (
	"context"
	"path/filepath"
	"strings"
	"time"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/storage/store"
)

// Visible reports whether the caller may view a record in a directory. It needs no database.
func Visible(ctx context.Context, dir record.Dir, id string) bool {
	p := model.PermissionsFrom(ctx)
	if p.SeesAll() {
		return true
	}
	if id != filepath.Base(id) {
		return false
	}
	if started := dir.Started(id); started != nil { // also if the record is damaged
		return p.MayOn(model.RightView, ownerOf(dir, id, started.Job))
	}
	s, err := dir.Summary(id)
	if err != nil || s.Size == 0 && dir.From(id) == "" { // an empty record does not name its job yet
		return false
	}
	return p.MayOn(model.RightView, ownerOf(dir, id, s.Job))
}

// SeesInventory reports whether the caller may view the whole inventory of a visible run. A right
// on its job alone shows only the hosts that the run has had.
func SeesInventory(ctx context.Context, dir record.Dir, s *record.Summary) bool {
	project, _, _ := strings.Cut(string(ownerOf(dir, s.ID, s.Job)), "/")
	return model.PermissionsFrom(ctx).May(model.RightView, project, "")
}

// ownerOf returns the owner of a record that names a job. A reported run belongs to the project of
// its token, whatever job it names.
func ownerOf(dir record.Dir, id, job string) model.Owner {
	if user, project := model.SplitSender(dir.From(id)); user != "" {
		return model.OwnerOf(project, "")
	}
	return model.Owner(job)
}

// setOwner sets the owner and the sender of the run. It renames the job of a reported run, so that
// jobs of different owners never share results.
func (x *indexer) setOwner(ctx context.Context, dir record.Dir, own func(job string) bool) error {
	run := x.run
	user, project := model.SplitSender(dir.From(run.ID))
	run.Sender, run.Owner = user, ownerOf(dir, run.ID, x.report.Job)
	switch {
	case user == "" || run.Job == "":
	case project != "":
		run.Job += ", reported to " + project
	default:
		owner, err := x.tx.JobOwner(ctx, run.Job)
		if owner != "" || own != nil && own(run.Job) {
			run.Job += ", sent by " + user
		}
		return err
	}
	return nil
}

// AssignOwners completes the rows that an earlier release wrote. Until then, only callers who see
// everything see them.
func (h *History) AssignOwners(ctx context.Context, _ time.Time) error {
	for {
		var assigned bool
		err := h.db.UpdateIndex(ctx, func(tx *store.Tx) (err error) { assigned, err = tx.AssignOwners(ctx); return err })
		if !assigned || err != nil {
			return err
		}
		h.Changes.Add()
	}
}
