// Package runindex maintains the index of run records, with the facts of hosts and their
// findings. The records are the source of truth; the index can be rebuilt from them. It stores what
// a run has found and the events that follow from it, and package status decides what they mean.
//
// A change that a check finds is compared with the host's baseline, the last run that applied the
// job there or found the host in sync. That tells drift from pending changes. A run with a
// record.Variant does not stand for its job, and is never a baseline.
//
// Package live reports the records to index, store has the tables, and recordsync fetches the
// records of other servers. The findings and the revisions are the input of reconcile, and ui and
// api show them.
package runindex

import (
	"context"
	"sync/atomic"

	lru "github.com/hashicorp/golang-lru/v2"

	"volant/controller/report/record"
	"volant/controller/server/storage/recordsync"
	"volant/controller/server/storage/store"
)

// History is the index of the records in a directory.
type History struct {
	// Index has the queries whose rows need no further processing.
	Index store.Reader
	// Changes counts changes of the index.
	Changes Counter
	// Advise is reconcile.Service.Advise, once the server has that.
	Advise atomic.Pointer[Adviser]

	db        *store.DB
	records   record.Dir
	archive   *recordsync.Archive // nil with SQLite
	projects  Projects
	fleet     fleetCache
	revisions revisionCache
	changes   *lru.Cache[string, *RunChanges]    // by run
	plans     *lru.Cache[string, *RunPlan]       // by run
	reports   *lru.Cache[string, *record.Report] // by run
}

// Projects is what the index needs from the projects of a server.
type Projects struct {
	// Own reports whether the server runs a job. A run that is sent under its name counts as another job.
	Own func(job string) bool
	// Removed reports whether a project is known to lack a job.
	Removed func(job string) bool
	// Facts fetches the facts that a record names.
	Facts func(r *record.Report)
}

// New returns the index of a directory of records, for a server without projects.
func New(db *store.DB, records record.Dir) *History { return NewWithProjects(db, records, Projects{}) }

// NewWithProjects returns the index of a directory of records.
func NewWithProjects(db *store.DB, records record.Dir, projects Projects) *History {
	h := &History{Index: db.Reader, db: db, records: records, projects: projects}
	h.changes, _ = lru.New[string, *RunChanges](keptChanges)    // the size is positive
	h.plans, _ = lru.New[string, *RunPlan](keptPlans)           // the size is positive
	h.reports, _ = lru.New[string, *record.Report](keptReports) // the size is positive
	if db.Shared() {
		h.share()
	}
	return h
}

// Records is the directory that this server's runs write to. Record finds those of all servers.
func (h *History) Records() record.Dir { return h.records }

// write runs do in a transaction that locks the whole index, and counts a change.
func (h *History) write(ctx context.Context, do func(*store.Tx) error) error {
	defer h.Changes.Add()
	return h.db.UpdateIndex(ctx, do)
}

// writeHosts is write for a transaction about some hosts. do may be called more than once.
func (h *History) writeHosts(ctx context.Context, scope store.HostScope, do func(*store.Tx) error) error {
	defer h.Changes.Add()
	return h.db.UpdateHosts(ctx, scope, do)
}
