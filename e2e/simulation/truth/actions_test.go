package truth

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/setup/settings"
	"volant/controller/server/status/runindex"
	"volant/controller/server/storage/datadir"
	"volant/controller/server/storage/secrets"
	"volant/controller/server/storage/store"
	"volant/controller/server/work/core"
	"volant/controller/server/work/requests"
)

// commit gives jobs a new version.
func (w *world) commit(quality string, jobs ...string) {
	v := version(fmt.Sprintf("%d-%s", w.next(), quality))
	w.note("version %s of %v is pushed", v, jobs)
	for _, job := range jobs {
		w.must(os.WriteFile(filepath.Join(w.git.Dir, job+".yml"), []byte(playbook(job, v)), 0o600))
		w.head[job] = v
	}
	w.commitAll(string(v))
}

func (w *world) commitAll(message string) {
	w.git.Git("add", "--all")
	w.git.Git("commit", "--quiet", "--message", message)
	w.disturb()
}

// publish commits the work tree, and lets the server fetch it.
func (w *world) publish(message string) {
	w.commitAll(message)
	w.must(w.server.Projects.Sync(w.t.Context(), project))
	w.index.Changes.Add()
}

// reinstate commits an earlier version of a job, which reverts all later ones.
func (w *world) reinstate(job string, v version) {
	w.note("the project returns to version %s of %s", v, job)
	w.must(os.WriteFile(filepath.Join(w.git.Dir, job+".yml"), []byte(playbook(job, v)), 0o600))
	w.head[job] = v
	w.publish("Return to " + string(v))
}

// revert reverts the last commit, which has changed a released job.
func (w *world) revert(job string) {
	w.note("the last commit is reverted")
	w.git.Git("revert", "--no-edit", "HEAD")
	w.head[job], _ = w.released(job)
	w.disturb()
	w.must(w.server.Projects.Sync(w.t.Context(), project))
	w.index.Changes.Add()
}

// releaseAll releases the first version of each job.
func (w *world) releaseAll() {
	for _, job := range jobs {
		w.run(job)
		w.finishRequests()
		w.expect(w.last(job).releases(), "the first run of "+job+" to release it")
	}
}

// push commits a new version of a job, and runs the job.
func (w *world) push(job, quality string) {
	w.commit(quality, job)
	w.must(w.server.Projects.Sync(w.t.Context(), project))
	w.index.Changes.Add()
	w.run(job)
}

// accepted logs an action of the user, and reports whether the server has accepted it. It may
// refuse, but not fail.
func (w *world) accepted(err error, format string, args ...any) bool {
	w.t.Helper()
	w.note(format, args...)
	w.interrupt()
	if err != nil && model.Refusal(err) == "" {
		w.t.Fatalf("expected success or a refusal, got %T: %[1]v", err)
	}
	if err != nil {
		w.note("  refused: %v", err)
	}
	return err == nil
}

// run requests a job on all its hosts. The job has no other open attempt.
func (w *world) run(job string) {
	w.skipped.Add(int64(core.DoubleClickWithin))
	q, err := w.server.Requests.Submit(w.ana(), project, job, model.Options{}, "")
	if w.accepted(err, "ana runs %s", job) {
		w.attempts[job] = append(w.attempts[job], &attempt{request: q.ID, version: w.head[job], commit: q.Content.Commit, inventory: w.staticInventory()})
	}
}

// staticInventory returns the inventory of the newest commit, or nil unless it is static.
func (w *world) staticInventory() inventory {
	if !w.rules.static {
		return nil
	}
	return maps.Clone(w.inventory)
}

// runOn requests a job on one host. Its newest version is released.
func (w *world) runOn(job, host string) {
	_, err := w.server.Requests.Submit(w.ana(), project, job, model.Options{Limit: host}, "")
	if w.accepted(err, "ana runs %s on %s", job, host) {
		w.last(job).extended = true
	}
}

// check requests a check of a job. It has the newest commit.
func (w *world) check(job string) {
	w.skipped.Add(int64(core.DoubleClickWithin))
	_, err := w.server.Requests.Submit(w.ana(), project, job, model.Options{Check: true}, "")
	w.accepted(err, "ana checks %s", job)
}

// act takes an action on the rollout of an attempt.
func (w *world) act(a *attempt, action model.PipelineAction) bool {
	w.disturb()
	return w.accepted(w.server.Rollouts.Act(w.ana(), a.request, action, "A reason."), "ana: %s rollout %d", action, a.request)
}

// undoLast undoes the last attempt of a job.
func (w *world) undoLast(job string) bool {
	w.disturb()
	a := w.last(job)
	q := w.request(a.request)
	if q.Pipeline != "" {
		a.undone = w.act(a, model.PipelineUndo)
		return a.undone
	}
	_, err := w.server.Requests.Undo(w.ana(), model.Options{Undo: &model.Undo{Run: q.Run}}, "")
	a.undone = w.accepted(err, "ana undoes request %d of %s", a.request, job)
	return a.undone
}

// rollBack rolls a job back to the last release of another version than that of its last attempt.
func (w *world) rollBack(job string) bool { return w.rollBackWith(job, requests.RollbackOptions{}) }

func (w *world) rollBackWith(job string, o requests.RollbackOptions) bool {
	var replaced []version
	for _, to := range slices.Backward(w.attempts[job]) {
		if !to.releases() || to.version == w.last(job).version {
			replaced = append(replaced, to.version)
			continue
		}

		w.disturb()
		w.skipped.Add(int64(core.DoubleClickWithin))
		q, err := w.server.Requests.Rollbacks().RollBack(w.ana(), project, job, to.commit, o, "")
		if !w.accepted(err, "ana rolls %s back to %s with %+v", job, to.version, o) {
			return false
		}
		replaced = slices.DeleteFunc(replaced, func(v version) bool { return v == to.version })
		w.attempts[job] = append(w.attempts[job], &attempt{
			request: q.ID, version: to.version, commit: to.commit, replaces: replaced, skipsUnreachable: o.SkipUnreachable, inventory: w.staticInventory(),
		})
		return true
	}
	return false
}

// confirm confirms the release of a job after a restore.
func (w *world) confirm(job string) {
	w.accepted(w.server.Reconciler.ConfirmRelease(w.ana(), project, job, ""), "ana confirms the release of %s", job)
	w.unconfirmed[job] = false
}

// rotate sets the secret, as volant serve secret set does.
func (w *world) rotate() {
	w.password = fmt.Sprint("secret", w.next())
	w.note("the secret becomes %s", w.password)
	w.must(secrets.NewSealed(w.dir, w.settings).Change(func(all map[string]secrets.Entry) error {
		all[secret] = secrets.Entry{Projects: []string{project}, Text: []byte(w.password)}
		return nil
	}))
	w.changed = time.Now()
	w.disturb()
}

// crash stops the server for a while. Runs continue.
func (w *world) crash(d time.Duration) {
	w.note("the server crashes")
	w.saw("crash during a run", len(w.alive()) > 0)
	w.server.Stop()
	w.interrupt()
	w.wait(d)
	w.note("the server restarts")
	w.restart()
}

// backup is a copy of the data directory, and what was true of it.
type backup struct {
	dir      string
	password string
	attempts map[string][]attempt
}

// backUp copies what a backup has. The server is idle.
func (w *world) backUp() {
	w.note("a backup is made")
	b := &backup{dir: w.t.TempDir(), password: w.password, attempts: map[string][]attempt{}}
	for job, list := range w.attempts {
		for _, a := range list {
			b.attempts[job] = append(b.attempts[job], *a)
		}
	}

	w.must(store.Copy(w.t.Context(), filepath.Join(w.dir, datadir.Database), filepath.Join(b.dir, datadir.Database)))
	w.must(os.Mkdir(filepath.Join(b.dir, datadir.Records), 0o700))
	names := []string{secrets.SealedName, settings.SealKeyName}
	ids, err := w.index.Records().IDs()
	w.must(err)
	for _, id := range ids {
		names = append(names, filepath.Join(datadir.Records, filepath.Base(w.index.Records().Path(id))))
	}
	for _, name := range names { // the server replaces these files, and never modifies them
		w.must(os.Link(filepath.Join(w.dir, name), filepath.Join(b.dir, name)))
	}
	w.backup = b
}

// restore replaces the server with one that has the backup. The hosts keep what they have.
func (w *world) restore() {
	w.note("the backup is restored")
	w.server.Stop()
	w.wait(time.Millisecond) // for a run that is about to begin
	for _, p := range w.alive() {
		w.kill(p)
	}
	w.wait(time.Second)
	w.must(w.db.Close())

	b := w.backup
	w.backup = nil
	w.dir = b.dir
	w.password = b.password
	w.restored = true
	w.oldGroups = w.rules.enrolled
	w.change(func() { clear(w.processes) }) // the numbers of requests are used again
	for job, list := range b.attempts {
		w.attempts[job] = nil
		for _, a := range slices.Clone(list) {
			w.attempts[job] = append(w.attempts[job], &a)
		}
		w.unconfirmed[job] = job != tools
	}

	w.openDatabase()
	w.update(func(ctx context.Context, tx *store.Tx) error {
		return errors.Join(tx.NoteRestore(ctx, w.now()), runindex.MarkRestored(ctx, tx, w.now()))
	})
	w.writeEnrolled()
	w.restart()
}
