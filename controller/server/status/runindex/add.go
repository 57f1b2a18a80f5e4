package runindex

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"volant/controller/change"
	"volant/controller/report/events"
	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/status"
	"volant/controller/server/status/inputs"
	"volant/controller/server/status/revision"
	"volant/controller/server/storage/store"
	"volant/internal/forge"
	"volant/internal/lazyregexp"
)

// maxTasks bounds the searchable task names of one run.
const maxTasks = 5000

// factsBatch is how many facts are read in one transaction, for which schedules and requests wait.
const factsBatch = 500

// ErrRecord means that a record cannot be read.
var ErrRecord = errors.New("the record cannot be read")

// Stale returns the runs whose records are missing from the index, have changed or were indexed as running, the oldest first.
func (h *History) Stale(ctx context.Context) ([]string, error) {
	if h.archive != nil {
		return h.archive.Pending(ctx)
	}
	indexed, err := h.db.RunFileVersions(ctx)
	if err != nil {
		return nil, err
	}
	ids, err := h.records.IDs()
	if err != nil {
		return nil, err
	}
	slices.Reverse(ids)
	return slices.DeleteFunc(ids, func(id string) bool {
		st, err := os.Stat(h.records.Path(id))
		return err != nil || indexed[id] == store.FileVersion{Size: st.Size(), Modified: st.ModTime().UnixNano()}
	}), nil
}

// Add indexes the record of a run, or indexes it again.
// A run whose record was damaged before its end was indexed counts as failed.
func (h *History) Add(ctx context.Context, id string) error {
	err := h.add(ctx, id)
	if !record.IsDamaged(err) || record.Going(h.records.Path(id)) {
		return err
	}
	return cmp.Or(h.write(ctx, func(tx *store.Tx) error { return tx.FailRunningRun(ctx, id, err.Error()) }), err)
}

func (h *History) add(ctx context.Context, id string) error {
	if h.archive != nil {
		return h.addShared(ctx, id)
	}
	r, err := h.records.Read(id)
	if err != nil {
		return fmt.Errorf("%w: %w", ErrRecord, err)
	}
	extra, err := h.readExtra(ctx, r)
	if err != nil {
		return err
	}
	if err := h.writeHosts(ctx, scopeOf(r), func(tx *store.Tx) error { return h.index(ctx, tx, h.records, r, extra) }); err != nil {
		return err
	}
	if h.projects.Facts != nil {
		h.projects.Facts(r)
	}
	slices.SortStableFunc(r.Facts, func(a, b *record.Facts) int { return strings.Compare(a.Host, b.Host) })
	for batch := range slices.Chunk(r.Facts, factsBatch) {
		if err := h.write(ctx, func(tx *store.Tx) error { return h.addFacts(ctx, tx, ownerOf(h.records, id, r.Job), batch) }); err != nil {
			return err
		}
	}
	return nil
}

// extra is what is read from records besides the report, before the transaction begins.
type extra struct {
	due     map[string]*record.Due // see dueAfter
	changes *change.Listing        // see listChanges
}

func (h *History) readExtra(ctx context.Context, r *record.Report) (extra, error) {
	due, err := h.dueAfter(ctx, r)
	return extra{due: due, changes: listChanges(r)}, err
}

// indexer writes one run to the index.
type indexer struct {
	tx        *store.Tx
	revisions *revisionCache
	report    *record.Report
	run       *store.IndexedRun
	recaps    []*record.HostRecap // sorted by host, like the run's host set
	hosts     map[string]int64    // ids by name
	extra

	request *model.Request // nil unless a server has started the run for one of its jobs

	before map[int64]store.BriefResult      // of the job, before this run
	visits map[string]*status.Visit         // nil unless the run stands for its job
	notes  map[string][]func(*status.Facts) // see note

	pending      map[hostFinding]bool          // pending changes on hosts that were applied before
	authors      map[hostFinding]*events.Cause // of drift, as far as the server knows them
	findingTasks map[int64]string              // of the findings that explain visits, by id
	marks        []model.Mark                  // only for a plan

	// These are made on demand.
	present         *inputs.State // the inputs of this run
	revisionHistory *revision.History
	outcomes        map[string]map[string][]byte // see outcomesOf
}

type hostFinding struct {
	host    string
	finding *record.Finding
}

func (h *History) index(ctx context.Context, tx *store.Tx, dir record.Dir, r *record.Report, e extra) (err error) {
	x := &indexer{tx: tx, revisions: &h.revisions, report: r, extra: e, recaps: slices.Clone(r.Recaps()), hosts: map[string]int64{}}
	slices.SortFunc(x.recaps, func(a, b *record.HostRecap) int { return strings.Compare(a.Host, b.Host) })
	x.recaps = slices.CompactFunc(x.recaps, func(a, b *record.HostRecap) bool { return a.Host == b.Host })
	x.run = indexedRun(r, x.recaps)
	if err := x.setOwner(ctx, dir, h.projects.Own); err != nil {
		return err
	}
	x.notes, x.findingTasks, x.outcomes = map[string][]func(*status.Facts){}, map[int64]string{}, map[string]map[string][]byte{}
	x.authors = map[hostFinding]*events.Cause{}
	if _, job := x.serverJob(); job != "" {
		if x.request, err = tx.Request(ctx, x.run.Request); err != nil {
			return err
		}
	}

	type steps = []func(context.Context) error
	theRun := steps{x.saveInventory, x.saveHostSets, x.saveJob, x.saveRun, x.noteRebuilt}
	itsVisits := steps{x.evaluate, x.dropIdleVisits, x.noteStopped, x.saveInputs, x.attributeDrift, x.saveFindings}
	itsEvents := steps{x.noteFailures, x.noteDue, x.noteDrained, x.noteRevisions, x.noteSkipped, x.notePartialRun, x.noteDelegates, x.saveFacts}
	earlierRuns := steps{x.saveReversals, x.finishUndo, x.revealDrift}
	otherJobs := steps{x.noteAnswers, x.noteOvertakenMachines, x.saveMachines, x.noteAdhoc, x.noteOtherJobs}
	for _, step := range slices.Concat(theRun, itsVisits, itsEvents, earlierRuns, otherJobs, steps{x.expireUpdates, x.saveUpdates}) {
		if err := step(ctx); err != nil {
			return err
		}
	}
	return nil
}

// serverJob returns the job of a run that a server of this installation started, or empty names.
func (x *indexer) serverJob() (project, job string) {
	if x.run.Sender == "" {
		project, job, _ = strings.Cut(x.report.Job, "/")
	}
	return project, job
}

// fingerprint is checked because users copy it into commands.
var fingerprint = lazyregexp.New(`^SHA256:[A-Za-z0-9+/]{43}$`)

// indexedRun returns the columns of a run that need no query.
func indexedRun(r *record.Report, recaps []*record.HostRecap) *store.IndexedRun {
	end := cmp.Or(r.End, &record.End{})
	source := cmp.Or(end.Source, r.Source, &record.Source{})
	run := &store.IndexedRun{
		Run: model.Run{
			ID: r.ID, Job: JobName(r.Summary), Title: Title(r.Summary), State: StateOf(r), Code: end.Code, Started: r.Begun, Finished: end.Ended,
			User: clipped(r.User, maxTitle), Machine: clipped(r.Machine, maxTitle), Directory: clipped(r.Dir, maxTitle),
			Commit: clipped(source.Commit, maxTitle), Branch: clipped(source.Branch, maxTitle), Dirty: source.Dirty,
			Subject: clipped(source.Subject, 2*maxTitle), Author: clipped(source.Author, maxTitle), Repository: forge.Repository(source.Repository),
			Tasks: max(end.Tasks, len(r.Tasks)), Error: clipped(record.Headline(r.Cause()), 4*maxTitle), Counts: record.Count(recaps),
			Undo: r.Command == undoCommand, UndoResult: string(r.UndoResult()),
		},
		Command: r.Command, Inventory: InventoryName(r.Summary), Request: r.Request, File: store.FileVersion{Size: r.Size},
		Offline: record.CountOffline(recaps), ErrorKind: r.CauseKind(),
	}
	if r.Hosts != nil {
		run.Limit, run.Variables, run.Check = clipped(r.ShownLimit(), maxTitle), r.Variables, r.Check
	}
	if fingerprint.MatchString(r.Controller) {
		run.Controller = r.Controller
	}
	if st, err := os.Stat(r.Path); err == nil {
		run.File.Modified = st.ModTime().UnixNano()
	}
	letters := make([]byte, len(recaps))
	for i, host := range recaps {
		letters[i] = outcomes[host.State()]
	}
	run.Outcomes = store.PackOutcomes(letters)
	run.StoppedOutcomes = StoppedHostsOf(r).pack(recaps)
	run.Stopped = run.StoppedOutcomes.CountStopped()
	return run
}

var outcomes = map[record.State]byte{
	record.StateOK: record.OK, record.StateChanged: record.Changed, record.StateFailed: record.Failed, record.StateUnreachable: record.Unreachable,
}

// hostIDs returns the ids of hosts, and adds those that are new.
func (x *indexer) hostIDs(ctx context.Context, names []string) ([]int64, error) {
	unknown := slices.DeleteFunc(slices.Clone(names), func(name string) bool { return x.hosts[name] != 0 })
	found, err := x.tx.EnsureHosts(ctx, keysOf(unknown), x.run.Started)
	if err != nil {
		return nil, err
	}
	for i, name := range unknown {
		x.hosts[name] = found[i]
	}

	ids := make([]int64, len(names))
	for i, name := range names {
		ids[i] = x.hosts[name]
	}
	return ids, nil
}

// saveInventory records the groups of hosts if they differ from the last run with this inventory.
func (x *indexer) saveInventory(ctx context.Context) error {
	inventory := x.report.Hosts
	if inventory == nil || len(inventory.Hosts) == 0 || len(inventory.UnreadInventory) > 0 || x.report.Variant.Ref != "" || x.run.Command == undoCommand {
		return nil
	}
	if inventory.IsPartial() { // the hosts that it leaves out would lose their groups
		return nil
	}
	project := x.report.Dir
	if x.report.Job != "" { // the server has each commit in another directory
		project, _, _ = strings.Cut(x.report.Job, "/")
	}
	groups := slices.Sorted(maps.Keys(inventory.Groups))
	texts := slices.Clone(inventory.Hosts)
	for _, group := range groups {
		texts = append(texts, group, inventory.Groups[group])
	}
	id, digest := store.Digest(project, x.run.Inventory), store.Digest(texts...)
	if x.run.Sender != "" && (x.run.Owner != "" || !filepath.IsAbs(project)) { // it must not pass for that of another owner
		id = store.Digest(string(x.run.Owner), id)
	}
	if stored, err := x.tx.InventoryDigest(ctx, id, x.run.Owner); stored == digest || err != nil {
		return err
	}
	if err := x.tx.LockIndex(ctx); err != nil {
		return err
	}
	hosts, err := x.tx.EnsureHosts(ctx, keysOf(inventory.Hosts), x.run.Started)
	if err != nil {
		return err
	}
	ids := make(map[string]int64, len(hosts))
	for i, name := range inventory.Hosts {
		ids[name] = hosts[i]
	}
	var members []store.Membership
	for _, group := range slices.DeleteFunc(groups, func(g string) bool { return g == "ungrouped" }) {
		for _, host := range inventory.Members(group) {
			members = append(members, store.Membership{Group: keyOf(group), Host: ids[host]})
		}
	}
	if err := x.tx.ReplaceInventory(ctx, id, digest, hosts, members); err != nil {
		return err
	}
	return x.tx.SetInventoryOwner(ctx, id, digest, x.run.Owner, hosts, x.run.Started)
}

// saveHostSets sets the HostSet and the StartedSet of the run.
func (x *indexer) saveHostSets(ctx context.Context) (err error) {
	if x.run.HostSet, err = x.hostSet(ctx, x.recaps); err != nil || x.run.Stopped.Incomplete == 0 {
		return err
	}
	started := StoppedHosts{Incomplete: StoppedHostsOf(x.report).Incomplete}.AddTo(x.recaps)
	if len(started) > len(x.recaps) {
		x.run.StartedSet, err = x.hostSet(ctx, started)
	}
	return err
}

// hostSet finds or adds a set of hosts, which most runs share with others. It returns 0 for none.
func (x *indexer) hostSet(ctx context.Context, recaps []*record.HostRecap) (int64, error) {
	var names []string
	for _, host := range recaps {
		names = append(names, host.Host)
	}
	if len(names) == 0 {
		return 0, nil
	}
	digest := store.Digest(names...)
	set, err := x.tx.HostSet(ctx, digest)
	if err != nil {
		return 0, err
	}
	if set == 0 {
		ids, err := x.hostIDs(ctx, names)
		if err != nil {
			return 0, err
		}
		return x.tx.AddHostSet(ctx, digest, ids)
	}
	ids, err := x.tx.HostSetMembers(ctx, set)
	if err != nil {
		return 0, err
	}
	for i := range min(len(ids), len(names)) {
		x.hosts[names[i]] = ids[i]
	}
	return set, x.tx.LockHosts(ctx, ids...) // another run may have added them after the transaction began
}

func (x *indexer) saveJob(ctx context.Context) (err error) {
	if x.run.Job == "" {
		return nil
	}
	if x.run.JobID, err = x.tx.SaveJobRun(ctx, x.variantRun()); err != nil || len(x.report.Tasks) == 0 || x.run.Command == undoCommand {
		return err
	}
	var names []string
	for _, t := range x.report.Tasks[:min(len(x.report.Tasks), maxTasks)] {
		names = append(names, t.Name)
	}
	slices.Sort(names)
	names = slices.Compact(names)
	return x.tx.AddJobTasks(ctx, x.run.JobID, store.Digest(names...), names)
}

func (x *indexer) saveRun(ctx context.Context) (err error) {
	c := contentOf(x.report)
	for key, values := range map[*string]map[string]string{&x.run.Files: c.files, &x.run.HostVariables: c.variables, &x.run.Inputs: c.inputs} {
		if *key, err = x.tx.SaveContent(ctx, values); err != nil {
			return err
		}
	}
	return x.tx.SaveRun(ctx, x.variantRun())
}
