package store_test

import (
	"fmt"
	"testing"

	"volant/controller/report/record"
	"volant/internal/testkit/storetest"
)

func TestMigrationClassifiesTheErrorsOfRuns(t *testing.T) {
	runs := []struct {
		id, state, text string
		offline         int
		want            record.CauseKind
	}{
		{"a", "no hosts", "No task ran on any host.", 0, record.NoTaskRan},
		{"b", "no hosts", "No host matches web.", 0, ""},
		{"c", "failed", "All hosts are offline.", 2, record.AllOffline},
		{"d", "failed", "No task ran on any host.", 0, ""},
	}
	onOldDatabases(t, schemaOf050, func(t *testing.T, old oldDatabase) {
		for _, r := range runs {
			old.exec(fmt.Sprintf(`INSERT INTO runs (id, title, command, state, code, begun, ended, who, machine, directory, origin, commit_id,
				branch, dirty, checked, limited, variables, tasks, ok, changed, failed, unreachable, states, size, modified, error, offline)
				VALUES ('%s', '', '', '%s', 0, 1, 2, '', '', '', '', '', '', false, false, '', '', 0, 0, 0, 0, 0, '', 0, 0, '%s', %d)`,
				r.id, r.state, r.text, r.offline))
		}
		db := old.migrated()
		found, err := db.RunsByID(t.Context(), []string{"a", "b", "c", "d"})
		must(t, err)
		for _, r := range runs {
			if got := found[r.id]; got == nil || got.Error != r.text || got.RanNoTask() != (r.want == record.NoTaskRan) {
				t.Errorf("%s with %q: got %+v, want the kind %q", r.state, r.text, got, r.want)
			}
			if got := storetest.Value[string](t, db, "SELECT error_kind FROM runs WHERE id = '"+r.id+"'"); got != string(r.want) {
				t.Errorf("%s with %q: got the kind %q, want %q", r.state, r.text, got, r.want)
			}
		}
	})
}
