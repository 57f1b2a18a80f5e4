package requests_test

import (
	"strings"
	"testing"

	"volant/controller/server/model"
	"volant/controller/server/storage/backup"
	"volant/controller/server/storage/store"
	"volant/internal/testkit/storetest"
	"volant/internal/testkit/worktest"
)

func TestRollbackAfterARestoreNeedsANamedRevision(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r := worktest.NewReleases(t)
		r.Release("1")
		backedUp := r.Release("2")
		must(t, backup.NoteRestore(t.Context(), r.DB, "from a backup"))

		refusesRollback(r, "", "database was restored")
		if q := r.RollBack(backedUp); q.Content.Commit != backedUp {
			t.Errorf("expected the commit %s, got %s", backedUp, q.Content.Commit)
		}
	})
}

func TestRunWithKeptSecretIsRefusedAfterRestore(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		e, ctx, _ := worktest.InDirectory(t, "jobs:\n  site: {playbook: site.yml}\n")
		digest, err := e.Projects.SecretDigest(ctx, "infra", "db")
		must(t, err, e.Projects.KeepSecrets(ctx, "infra", "site", map[string]string{"db": digest}))
		e.Edit(t, "secret", "rotated\n")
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
