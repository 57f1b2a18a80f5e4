package reconcile_test

import (
	"errors"
	"strings"
	"testing"

	"volant/controller/server/model"
	"volant/controller/server/storage/backup"
	"volant/controller/server/storage/store"
	"volant/internal/testkit/storetest"
	"volant/internal/testkit/worktest"
)

func TestHostsAreUnknownAfterARestoreBeforeTheProjectIsRead(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		e, _, _ := worktest.InDirectory(t, "jobs:\n  site: {playbook: site.yml}\n")
		e.RunWith(t, model.Options{}, "cc")
		e.ExpectStatus(t, model.HostInSync)

		must(t, backup.NoteRestore(t.Context(), e.DB, "from a backup"))
		e.ExpectStatus(t, model.HostUnknown)
	})
}

func TestRestoreCancelsARolloutWithoutUndoingIt(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		e, ana, now := worktest.InDirectory(t, "jobs:\n  site: {playbook: site.yml, rollout: {waves: [1, 100%], on_failure: undo}}\n")
		r := worktest.NewRig(t, e, now)
		q := worktest.Ask(ana, t, e, model.Options{})
		r.Settle()
		r.Plan(nil)
		wave := r.Running()

		must(t, backup.NoteRestore(t.Context(), e.DB, "from a backup"))
		r.Record(wave, wave.Options.Hosts, wave.Options.Hosts)
		r.Settle()
		r.Is(q.ID, model.PipelineCanceled, "Canceled by the server. The database was restored")
		if open, err := e.DB.OpenRequests(t.Context()); err != nil || len(open) > 0 {
			t.Errorf("expected neither a wave nor an undo, got %d open requests and %v", len(open), err)
		}
	})
}

func TestSchedulesWaitUntilAnApproverConfirmsTheRelease(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		e, ana, _ := worktest.InDirectory(t, "jobs:\n  site: {playbook: site.yml}\n")
		e.RunWith(t, model.Options{}, "cc")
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
			if !waits(model.Trigger(kind), model.Options{}) || waits(model.Trigger(kind), worktest.CheckOnly) {
				t.Errorf("expected the run of %s to wait, and its check to start", kind.Noun())
			}
		}
		if waits(model.Requester{Kind: model.ByUser, Name: "ana"}, model.Options{}) {
			t.Error("expected the run of a user to start")
		}
		if failures, err := e.Projects.Failures(t.Context()); err != nil || len(failures) != 1 || failures[0].Kind != model.FailureRestore {
			t.Errorf("expected a failure of the kind restore, got %v and %v", failures, err)
		}

		e.Edit(t, "volant.yml", "jobs:\n  site: {playbook: site.yml, approve: leads}\n")
		if err := e.Reconciler.ConfirmRelease(ana, "infra", "site", ""); !errors.As(err, new(model.ForbiddenError)) {
			t.Errorf("expected only the team leads to confirm, got %v", err)
		}
		must(t, e.Reconciler.ConfirmRelease(worktest.As(t, "ben"), "infra", "site", "nothing was released since"))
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
		e, _, _ := worktest.InDirectory(t, "jobs:\n  site: {playbook: site.yml}\n")
		e.RunWith(t, model.Options{}, "cc")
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
		e, ana, _, push := worktest.InGit(t, "converge: true")
		commit, lost := push("converge: true"), strings.Repeat("1", 40)
		e.RunWith(t, model.Options{}, "cc")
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
