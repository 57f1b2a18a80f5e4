package auth_test

import (
	"context"
	"encoding/csv"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"volant/controller/server/auth"
	"volant/controller/server/model"
)

func TestAuditLogIsPagedAndEscaped(t *testing.T) {
	s := newSite(t, auth.Options{})
	admin := s.first()
	vera := s.add(admin, "vera", model.Viewer)
	admin.post("/access/people/vera/role", "role", "operator", "reason", `=HYPERLINK("https://evil.example")`).want(t, http.StatusSeeOther)
	ctx := auth.With(context.Background(), &model.User{Name: "vera"})
	for i := range 150 {
		s.access.Log(ctx, "record removed", fmt.Sprintf("run-%d", i), "")
	}
	s.access.Log(ctx, "record removed", "=1+1", "<b>bold</b>\x1b[31m\u202e\n"+strings.Repeat("x", 5000))

	first := admin.get("/access/log").want(t, http.StatusOK, "vera", "&lt;b&gt;bold&lt;/b&gt;?[31m? ", "run-149")
	if strings.Contains(first.Body, "run-0<") || len(first.Body) > 100_000 {
		t.Errorf("the first page has everything: %d bytes", len(first.Body))
	}
	admin.get("/access/log?action=record+removed&text=run-14&who=vera").want(t, http.StatusOK, "run-14<", "run-149<")
	admin.get("/access/log?text=100%25").want(t, http.StatusOK, "Nothing matches the filter")
	admin.get("/access/log?since=2026-13-45").want(t, http.StatusBadRequest, "is not a date")
	admin.get("/access/log?until=2001-01-01").want(t, http.StatusOK, "Nothing matches the filter")

	table, err := csv.NewReader(strings.NewReader(admin.get("/access/log.csv").want(t, http.StatusOK).Body)).ReadAll()
	if err != nil {
		t.Fatal(err)
	}
	if entries := s.logged(""); len(table) != len(entries)+1 {
		t.Errorf("%d lines for %d entries", len(table), len(entries))
	}
	if got := table[1][5]; got != "'=1+1" {
		t.Errorf("a spreadsheet gets %q", got)
	}
	vera.get("/access/log").want(t, http.StatusForbidden, "requires the role administrator")
}
