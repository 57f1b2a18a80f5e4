package store

import (
	"database/sql"
	"path/filepath"
	"strings"
	"testing"

	"volant/controller/server/model"
)

// Each source must come from an index that has few other rows, and that has its order unless it
// has only open requests.
func TestWorkReadsOnlyItsRows(t *testing.T) {
	db, err := Open(t.Context(), filepath.Join(t.TempDir(), "volant.db"))
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close() //nolint:errcheck // only read
	for drift, suffix := range map[string]string{"": "", "yes": "_checks", "no": "_without_checks"} {
		for source, index := range map[model.WorkSource]string{
			model.WorkOfOpenRequests: "requests_open_all", model.WorkOfClosedRequests: "requests_work" + suffix, model.WorkOfRuns: "runs_work" + suffix,
		} {
			query, args := db.workQuery(t.Context(), model.WorkQuery{RunQuery: model.RunQuery{Drift: drift, Limit: 1001}}, source)
			steps, err := selectAll(t.Context(), db.Reader, func(rows *sql.Rows, text *string) error {
				return rows.Scan(new(any), new(any), new(any), text)
			}, "EXPLAIN QUERY PLAN "+query, args...)
			plan := strings.Join(steps, "\n") + "\n"
			sorts := strings.Contains(plan, "B-TREE") && source != model.WorkOfOpenRequests
			if err != nil || !strings.Contains(plan, "INDEX "+index+"\n") || strings.Count(plan, "SCAN ") > 1 || sorts {
				t.Errorf("drift checks %q: expected only a scan of %s, got %v:\n%s", drift, index, err, plan)
			}
		}
	}
}
