package store

import (
	"database/sql"
	"path/filepath"
	"strings"
	"testing"
)

func TestQueueReadsOnlyOpenRequests(t *testing.T) {
	db, err := Open(t.Context(), filepath.Join(t.TempDir(), "volant.db"))
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close() //nolint:errcheck // only read
	for query, args := range map[string][]any{
		selectUnlinkedRuns: {0, 0},
		selectRequests + requestIsOpen + " ORDER BY id":                       nil,
		selectRequests + requestIsOpen + " AND state = 'running' ORDER BY id": nil,
		selectOpenRequestsOfJob:                                               {"infra", "site"},
	} {
		plan, err := selectAll(t.Context(), db.Reader, func(rows *sql.Rows, text *string) error {
			return rows.Scan(new(any), new(any), new(any), text)
		}, "EXPLAIN QUERY PLAN "+query, args...)
		if text := strings.Join(plan, "\n"); err != nil || !strings.Contains(text, "INDEX requests_open") && !strings.Contains(text, "INDEX requests_unlinked") || strings.Contains(text, "SCAN r\n") {
			t.Errorf("expected a partial index for %s, got %q, %v", query, plan, err)
		}
	}
}
