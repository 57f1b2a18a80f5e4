package runner

import (
	"database/sql"
	"strings"
	"testing"
)

// TestYear: a look at the queue reads what is open, and not all that ever was.
func TestYear(t *testing.T) {
	t.Setenv("VOLANT_TEST_POSTGRES", "") // the plans are SQLite's
	r, _, now := queue(t, "jobs:\n  site: {playbook: site.yml}\n")
	plans := map[string][]any{
		`SELECT q.id, r.id AS run FROM requests q CROSS JOIN runs r WHERE q.run = '' AND q.state IN ('running', 'broken') AND q.begun > $1
			AND r.request = q.id AND r.request > 0 AND r.origin = '' AND r.begun >= q.begun - $2`: {now.UnixMilli(), 0},
		"SELECT id FROM requests WHERE " + isOpen + " AND state = 'running' AND run <> ''": nil,
		"SELECT id FROM requests WHERE " + isOpen + " AND state <> 'asked' ORDER BY id":    nil,
		"SELECT id FROM requests WHERE " + isOpen + " AND state = 'asked' ORDER BY id":     nil,
	}
	for query, args := range plans {
		rows, err := r.DB.Read().QueryContext(t.Context(), "EXPLAIN QUERY PLAN "+query, args...)
		if err != nil {
			t.Fatal(err)
		}
		for rows.Next() {
			var id, parent, unused sql.NullInt64
			var text string
			if err := rows.Scan(&id, &parent, &unused, &text); err != nil {
				t.Fatal(err)
			}
			if strings.HasPrefix(text, "SCAN") && !strings.Contains(text, "USING INDEX requests_open") {
				t.Errorf("%s: %s", query, text)
			}
		}
		if err := rows.Close(); err != nil {
			t.Error(err)
		}
	}
}
