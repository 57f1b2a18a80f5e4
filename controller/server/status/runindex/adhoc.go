package runindex

import (
	"context"
	"maps"
	"slices"
	"strings"

	"volant/controller/change"
	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/wire"
)

// noteAdhoc notes the hosts that an ad hoc command of a server, or its undo, may have
// changed, in all jobs of its project.
func (x *indexer) noteAdhoc(ctx context.Context) error {
	project, job := x.serverJob()
	isAdhoc := job != "" && x.run.Job == ""
	if !isAdhoc || x.run.Check || x.run.State == record.StateRunning {
		return nil
	}

	changed := x.possiblyChanged()
	if listing := x.changes; listing != nil && listing.Incomplete == "" {
		for _, h := range listing.Hosts {
			if len(h.Steps) > 0 && !slices.ContainsFunc(h.Steps, mayWrite) {
				delete(changed, h.Name)
			}
		}
	}
	if len(changed) == 0 {
		return nil
	}

	jobs, err := x.tx.IndexedJobs(ctx, 0)
	if err != nil {
		return err
	}
	hosts, e := slices.Collect(maps.Keys(changed)), model.Event{Kind: model.ReasonAdhoc, At: finishedAt(x.run)}
	for id, j := range jobs {
		if !strings.HasPrefix(string(j.Owner), project+"/") || !j.IsOfServer() {
			continue
		}
		if err := x.tx.AddEvent(ctx, id, hosts, e, e.At); err != nil {
			return err
		}
	}
	return nil
}

// mayWrite reports whether a step is anything but a command that is known only to read.
func mayWrite(s change.Step) bool {
	return !s.ReadsOnly || slices.ContainsFunc(s.Changes, func(c wire.Change) bool { return c.Kind != wire.ChangeProgram })
}
