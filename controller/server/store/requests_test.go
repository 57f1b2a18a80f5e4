package store

import (
	"database/sql"
	"path/filepath"
	"strings"
	"testing"

	"volant/controller/server/model"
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

func TestCausesOfTheEarlierRelease(t *testing.T) {
	for _, c := range []struct {
		state        model.RequestState
		message      string
		stored, want model.Cause
	}{
		{model.RequestFinished, "Its server stopped answering during the run.", "", model.CauseServerLost},
		{model.RequestFailed, "Its server stopped answering before a record arrived.", "", model.CauseServerLost},
		{model.RequestFinished, "The server ended it: it exceeded the timeout of 1s.", "", model.CauseStopped},
		{model.RequestFinished, "Cancelled by ana.", "", model.CauseCanceled},
		{model.RequestFailed, "There is no job infra/site.", "", model.CauseStartFailed},
		{model.RequestRunning, "", model.CauseStartFailed, ""},
		{model.RequestCanceled, "The server ended it: ", model.CauseRejected, model.CauseRejected},
	} {
		if got := RequestCause(c.state, c.stored, c.message); got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}
