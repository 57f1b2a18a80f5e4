package worktest

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/setup/settings"
	"volant/controller/server/status/revision"
	"volant/controller/server/storage/store"
	"volant/controller/server/work/requests"
	"volant/controller/server/work/runspec"
	"volant/internal/testkit/gittest"
	"volant/internal/testkit/sample"
)

// BothHosts are the hosts of a release.
var BothHosts = []string{"web1", "web2"}

// Releases is a rig whose project is in git.
type Releases struct {
	*Rig
	Ana context.Context
	Git *gittest.Remote
}

// NewReleases returns a rig whose repository is empty.
func NewReleases(t *testing.T) *Releases {
	t.Helper()
	g := gittest.New(t)
	e, ana, now := New(t, settings.Project{Git: g.Dir, Branch: "main"})
	return &Releases{NewRig(t, e, now), ana, g}
}

// Versioned are the keys of a job with the prompt version.
const Versioned = "prompts: {version: {default: '1'}}, "

// NewVersioned returns a job in git with the prompt version and a static inventory, and its first
// commit.
func NewVersioned(t *testing.T, keys string) (*Releases, string) {
	t.Helper()
	r := NewReleases(t)
	return r, r.Push(Versioned+keys, "play.yml", "- hosts: all", "inventory/hosts", "web1\nweb2\n")
}

// Push commits the keys of the job site, and pairs of a file's name and its text.
func (r *Releases) Push(keys string, files ...string) string {
	r.T.Helper()
	for i := 0; i < len(files); i += 2 {
		path := filepath.Join(r.Git.Dir, files[i])
		Must(r.T, os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(files[i+1]), 0o600))
	}
	r.Git.Git("add", "--all")
	commit := r.Git.Commit("jobs:\n  site: {playbook: play.yml, inventory: inventory, " + keys + "}\n")
	Must(r.T, r.Projects.Sync(r.Ana, "infra"))
	return commit
}

// Release commits a version and runs it on web1 and web2.
func (r *Releases) Release(version string) string {
	r.T.Helper()
	commit := r.Push("", "play.yml", "- hosts: all # "+version, "inventory/hosts", "web1\nweb2\n", "inventory/group_vars/all.yml", "version: "+version)
	Ask(r.Ana, r.T, r.Server, model.Options{})
	r.Record(r.Running(), []string{"web1", "web2"}, nil)
	return commit
}

// RunJob runs the job on web1 and web2, and returns the run.
func (r *Releases) RunJob() string {
	r.T.Helper()
	Ask(r.Ana, r.T, r.Server, model.Options{})
	return r.Record(r.Running(), BothHosts, nil, &record.Files{Files: map[string]string{"play.yml": "1", "motd": "1"}})
}

// RollBack requests a rollback of the job site. If to is "", the server chooses the revision.
func (r *Releases) RollBack(to string) *model.Request {
	r.T.Helper()
	q, err := r.Requests.Rollbacks().RollBack(r.Ana, "infra", "site", to, requests.RollbackOptions{}, "")
	Must(r.T, err)
	return q
}

// Schedule returns why the job's schedule does not start a run, or "".
func (r *Releases) Schedule() string {
	r.T.Helper()
	rejected, err := r.Queue.SubmitScheduled(r.T.Context(), model.ScheduledRun{Project: "infra", Job: "site"}, func(*store.Tx, int64) error { return nil })
	Must(r.T, err)
	return rejected
}

// UndoLimitedTo undoes a run on one host.
func (r *Releases) UndoLimitedTo(host, run string) {
	r.T.Helper()
	options := UndoOf(run)
	options.Hosts = []string{host}
	_, err := r.Requests.Undo(r.Ana, options, "")
	Must(r.T, err)
	r.Record(r.Running(), options.Hosts, nil, &record.Undone{Run: run, Host: host, State: record.HostUndone})
}

// BeginOnWeb1 starts the record of the running request, which has one task for each outcome.
func (r *Releases) BeginOnWeb1(run sample.Run, outcomes ...byte) *sample.ActiveRun {
	r.T.Helper()
	q := r.Running()
	*r.Clock = r.Clock.Add(time.Minute)
	run.Begun = *r.Clock
	run.Job = q.FullName()
	run.Request = q.ID
	run.Variant = runspec.VariantOf(q.Options)
	run.Hosts = []string{"web1"}
	for i, outcome := range outcomes {
		run.Tasks = append(run.Tasks, sample.Task{Name: fmt.Sprint("Task ", i), On: func(string) sample.Outcome { return sample.Outcome{Is: outcome} }})
	}
	active, err := sample.Begin(string(r.History.Records()), run)
	Must(r.T, err)
	for active.Step() {
	}
	return active
}

// EndRecord ends a record and passes it to Index.
func (r *Releases) EndRecord(active *sample.ActiveRun) string {
	r.T.Helper()
	Must(r.T, active.End())
	return r.Index(active.ID())
}

// Index indexes the record of a run, settles, and returns the run.
func (r *Releases) Index(run string) string {
	r.T.Helper()
	Must(r.T, r.History.Add(r.T.Context(), run))
	r.Settle()
	return run
}

// Revisions returns the revisions of the job site.
func (r *Releases) Revisions() revision.History {
	r.T.Helper()
	history, err := r.History.Revisions(r.T.Context(), "infra", "site")
	Must(r.T, err)
	return history
}

// ExpectHostStatus checks the status of a host without a pass of the reconciler.
func (r *Releases) ExpectHostStatus(host string, want model.HostStatus) {
	r.T.Helper()
	page, err := r.History.Host(r.Ana, host)
	Must(r.T, err)
	if page.State != want {
		r.T.Errorf("expected %s to be %s, got %s", host, want, page.State)
	}
}
