package runindex

import (
	"context"
	"encoding/json"
	"slices"
	"strings"

	"volant/controller/report/events"
	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/storage/store"
)

// maxFindings bounds the failures, and the changes, that the index has of one run.
const maxFindings = 2000

// incidental reports whether a change says nothing about the host by itself.
func incidental(f *record.Finding) bool {
	return f.Unjudged != "" || f.Triggered || f.OnlyRefreshes || f.OnlyRestarts
}

// saveFindings records what failed, was unreachable or changed.
func (x *indexer) saveFindings(ctx context.Context) error {
	if err := x.tx.DeleteFindings(ctx, x.run.ID); err != nil || x.run.Undo {
		return err
	}
	// A host's first finding explains its status.
	changes := slices.DeleteFunc(slices.Clone(x.report.Changed), incidental)
	for _, f := range x.report.Changed {
		if incidental(f) {
			changes = append(changes, f)
		}
	}
	for _, list := range [][]*record.Finding{x.report.Wrong, changes} {
		for _, f := range list[:min(len(list), maxFindings)] {
			if err := x.saveFinding(ctx, f); err != nil {
				return err
			}
		}
	}
	return nil
}

func (x *indexer) saveFinding(ctx context.Context, f *record.Finding) error {
	ids, err := x.hostIDs(ctx, f.Hosts)
	if err != nil {
		return err
	}
	var members, pending []int
	var explained []string
	causes := map[int64]*events.Cause{}
	for i, host := range f.Hosts {
		members = append(members, int(ids[i]))
		switch v := x.visits[host]; {
		case v == nil || v.Found == model.HostInSync || (v.Found.Differs() && f.State != record.StateChanged):
		case v.Found == model.HostDrifted && x.pending[hostFinding{host, f}]:
			pending = append(pending, int(ids[i]))
		default:
			if by := x.authorOf(host, f); v.Found == model.HostDrifted && by != nil {
				causes[ids[i]] = by
			}
			if v.Finding == 0 && !f.Rescued[host] {
				explained = append(explained, host)
			}
		}
	}
	row := &store.Finding{
		Number: f.Number, Task: f.Task, Path: clipped(f.Path, maxTitle), Message: x.message(f), State: f.State, Varied: f.Varied,
		Members: record.Ranges(members), Pending: record.Ranges(pending), Incidental: incidental(f),
	}
	if len(causes) > 0 {
		row.ChangedBy = encode(causes)
	}
	if err := x.tx.AddFinding(ctx, x.run, row, len(ids)); err != nil {
		return err
	}
	for _, host := range explained {
		x.visits[host].Finding, x.findingTasks[row.ID] = row.ID, f.Task
	}
	return nil
}

// message is a finding's message or diff, in a form that is the same in every checkout.
func (x *indexer) message(f *record.Finding) string {
	if len(x.report.Dir) <= 1 {
		return f.Message + f.Diff
	}
	return f.Message + strings.ReplaceAll(f.Diff, x.report.Dir+"/", "")
}

// encode returns a value as JSON, or "" if a record has an impossible time.
func encode(value any) string {
	text, err := json.Marshal(value)
	if err != nil {
		return ""
	}
	return string(text)
}

// A run with a record.Variant does not stand for its job. It never marks a host as in sync, never
// replaces findings, and is no baseline for drift.

// variantRun returns the row of the table runs. Baselines and previous runs are looked up by
// inventory, so a variant gets one of its own.
func (x *indexer) variantRun() *store.IndexedRun {
	run := *x.run
	if v := x.report.Variant; !v.IsZero() {
		run.Inventory += store.VariantSuffix(v)
	}
	if run.Undo {
		run.Inventory += " " + undoCommand + " " + run.ID
	}
	return &run
}
