package dispatch

import (
	"errors"
	"strings"
	"testing"

	"volant/controller/server/model"
	"volant/controller/server/storage/backup"
	"volant/controller/server/storage/store"
	"volant/internal/testkit/storetest"
)

func TestRestoreCancelsOpenRequestsThatChangeHosts(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		e, ana, _ := inDirectory(t, "jobs:\n  site: {playbook: site.yml, approve: leads, retry: true}\n")
		approve := func(limit string) *model.Request {
			q := ask(ana, t, e, model.Options{Limit: limit})
			must(t, e.Requests.Approve(as(t, "ben"), q.ID, ""))
			return q
		}
		queued, claimed, running := approve("a"), approve("b"), approve("c")
		awaiting, check := ask(ana, t, e, model.Options{}), ask(ana, t, e, checkOnly)
		storetest.Exec(t, e.DB, "UPDATE requests SET state = 'running' WHERE id = $1", claimed.ID)
		storetest.Exec(t, e.DB, "UPDATE requests SET state = 'running', process = 1, may_retry = TRUE WHERE id = $1", running.ID)

		must(t, backup.NoteRestore(t.Context(), e.DB, "from a backup"))
		e.expect(t, queued.ID, model.RequestCanceled, "database was restored")
		e.expect(t, awaiting.ID, model.RequestCanceled, "database was restored")
		e.expect(t, claimed.ID, model.RequestFailed, "database was restored")
		e.expect(t, check.ID, model.RequestQueued, "")
		if allowsRetry(e.expect(t, running.ID, model.RequestRunning, "")) {
			t.Error("expected no retry of a run from before the restore")
		}
	})
}

func TestHostsAreUnknownAfterARestoreBeforeTheProjectIsRead(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		e, _, _ := inDirectory(t, "jobs:\n  site: {playbook: site.yml}\n")
		e.runs(t, model.Options{}, "cc")
		e.expectStatus(t, model.HostInSync)

		must(t, backup.NoteRestore(t.Context(), e.DB, "from a backup"))
		e.expectStatus(t, model.HostUnknown)
	})
}

func TestRestoreCancelsARolloutWithoutUndoingIt(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		e, ana, now := inDirectory(t, "jobs:\n  site: {playbook: site.yml, rollout: {waves: [1, 100%], on_failure: undo}}\n")
		r := newRig(t, e, now)
		q := ask(ana, t, e, model.Options{})
		r.settle()
		r.plan(nil)
		wave := r.running()

		must(t, backup.NoteRestore(t.Context(), e.DB, "from a backup"))
		r.record(wave, wave.Options.Hosts, wave.Options.Hosts)
		r.settle()
		r.is(q.ID, model.PipelineCanceled, "Canceled by the server. The database was restored")
		if open, err := e.DB.OpenRequests(t.Context()); err != nil || len(open) > 0 {
			t.Errorf("expected neither a wave nor an undo, got %d open requests and %v", len(open), err)
		}
	})
}

func TestSchedulesWaitUntilAnApproverConfirmsTheRelease(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		e, ana, _ := inDirectory(t, "jobs:\n  site: {playbook: site.yml}\n")
		e.runs(t, model.Options{}, "cc")
		must(t, backup.NoteRestore(t.Context(), e.DB, "from a backup"))

		waits := func(by model.Requester, o model.Options) bool {
			t.Helper()
			q, err := e.Requests.NewRequest(model.RunSpec{Project: "infra", Job: "site", Requester: by, Options: o}, nil)
			if by.Kind == model.ByUser {
				q, err = e.Requests.Submit(ana, "infra", "site", o, "")
			}
			must(t, err)
			d, err := e.Requests.Decide(t.Context(), q, nil, nil)
			must(t, err)
			return strings.Contains(d.Wait, "restored")
		}
		for _, kind := range []model.RequesterKind{model.BySchedule, model.ByPush, model.ByAlert} {
			if !waits(model.Trigger(kind), model.Options{}) || waits(model.Trigger(kind), checkOnly) {
				t.Errorf("expected the run of %s to wait, and its check to start", kind.Noun())
			}
		}
		if waits(model.Requester{Kind: model.ByUser, Name: "ana"}, model.Options{}) {
			t.Error("expected the run of a user to start")
		}
		if failures, err := e.Projects.Failures(t.Context()); err != nil || len(failures) != 1 || failures[0].Kind != model.FailureRestore {
			t.Errorf("expected a failure of the kind restore, got %v and %v", failures, err)
		}

		e.edit(t, "volant.yml", "jobs:\n  site: {playbook: site.yml, approve: leads}\n")
		if err := e.Reconciler.ConfirmRelease(ana, "infra", "site", ""); !errors.As(err, new(model.ForbiddenError)) {
			t.Errorf("expected only the team leads to confirm, got %v", err)
		}
		must(t, e.Reconciler.ConfirmRelease(as(t, "ben"), "infra", "site", "nothing was released since"))
		if waits(model.Trigger(model.BySchedule), model.Options{}) {
			t.Error("expected a schedule to run after the confirmation")
		}
		if failures, err := e.Projects.Failures(t.Context()); err != nil || len(failures) > 0 {
			t.Errorf("expected no failure after the confirmation, got %v and %v", failures, err)
		}
		const entry = "SELECT who || ' ' || detail FROM audit WHERE action = 'release confirmed'"
		if got := storetest.Value[string](t, e.DB, entry); !strings.HasPrefix(got, "ben revision ") {
			t.Errorf("expected an audit entry with the user and the revision, got %q", got)
		}
	})
}

func TestDatabaseErrorsLetNoAutomaticRequestPass(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		e, _, _ := inDirectory(t, "jobs:\n  site: {playbook: site.yml}\n")
		e.runs(t, model.Options{}, "cc")
		rejected := `{"final": 100, "events": [{"request": 50, "revision": "bad", "verdict": "rejected", "gate": true}]}`
		storetest.Exec(t, e.DB, "INSERT INTO revisions (project, job, journal) VALUES ('infra', 'site', $1)", rejected)
		q, err := e.Requests.NewRequest(model.RunSpec{Project: "infra", Job: "site", Requester: model.Trigger(model.BySchedule)}, nil)
		must(t, err, e.DB.Update(t.Context(), func(tx *store.Tx) error { return tx.AddRequest(t.Context(), q) }))

		storetest.Exec(t, e.DB, "ALTER TABLE people RENAME COLUMN role TO unreadable")
		if err := e.Reconciler.ConfirmStart(t.Context(), q); err == nil {
			t.Error("expected ConfirmStart to return the error of the admission")
		}

		storetest.Exec(t, e.DB, "ALTER TABLE pipelines RENAME TO unreadable")
		q.Options.Parent = &model.Parent{Kind: model.StageSlice, Pipeline: 1}
		if _, err := e.Rollouts.SlicesExceeded(t.Context(), q, model.Rules{StopAboveHosts: 1}); err == nil {
			t.Error("expected SlicesExceeded to return the error of the query")
		}
	})
}

func TestReleaseWithoutItsCommitIsNotConfirmed(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		e, ana, _, push := inGit(t, "converge: true")
		commit, lost := push("converge: true"), strings.Repeat("1", 40)
		e.runs(t, model.Options{}, "cc")
		must(t, backup.NoteRestore(t.Context(), e.DB, "from a backup"))

		const replace = "UPDATE requests SET spec = replace(spec, $1, $2)"
		storetest.Exec(t, e.DB, replace, commit, lost)
		if err := e.Reconciler.ConfirmRelease(ana, "infra", "site", ""); err == nil || !strings.Contains(err.Error(), "is not available") {
			t.Errorf("expected a refusal, got %v", err)
		}
		storetest.Exec(t, e.DB, replace, lost, commit)
		must(t, e.Reconciler.ConfirmRelease(ana, "infra", "site", ""))
		if err := e.Reconciler.ConfirmRelease(ana, "infra", "site", ""); err != nil {
			t.Errorf("expected success for a release that is already confirmed, got %v", err)
		}
	})
}

func TestRollbackAfterARestoreNeedsANamedRevision(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r := newReleases(t)
		r.release("1")
		backedUp := r.release("2")
		must(t, backup.NoteRestore(t.Context(), r.DB, "from a backup"))

		r.refusesRollback("", "database was restored")
		if q := r.rollBack(backedUp); q.Content.Commit != backedUp {
			t.Errorf("expected the commit %s, got %s", backedUp, q.Content.Commit)
		}
	})
}

func TestNoRevisionListsAHostThatIsUnverifiedAfterARestore(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r := newReleases(t)
		r.release("1")
		r.expectShown("released [web1 web2] []")

		row := model.Convergence{Project: "infra", Job: "site", Host: "web1", State: model.ConvergencePending, Cause: model.ReasonRestored}
		must(t, r.DB.Update(t.Context(), func(tx *store.Tx) error { return tx.SaveConvergence(t.Context(), row) }))
		r.expectShown("released [web2] []")
	})
}

func TestRunWithKeptSecretIsRefusedAfterRestore(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		e, ctx, _ := inDirectory(t, "jobs:\n  site: {playbook: site.yml}\n")
		digest, err := e.Projects.SecretDigest(ctx, "infra", "db")
		must(t, err, e.Projects.KeepSecrets(ctx, "infra", "site", map[string]string{"db": digest}))
		e.edit(t, "secret", "rotated\n")
		spec := model.RunSpec{Project: "infra", Job: "site"}
		must(t, e.Requests.Rollbacks().RefuseSecretsOfBackup(ctx, spec))

		row := model.Convergence{Project: "infra", Job: "site", Host: "h", State: model.ConvergencePending, Cause: model.ReasonRestored}
		must(t, e.DB.Update(ctx, func(tx *store.Tx) error { return tx.SaveConvergence(ctx, row) }))
		err = e.Requests.Rollbacks().RefuseSecretsOfBackup(ctx, spec)
		if err == nil || !strings.Contains(err.Error(), "either value of the secret db") {
			t.Errorf("expected a refusal that names the secret, got %v", err)
		}
	})
}
