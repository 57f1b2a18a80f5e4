package server_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"volant/controller/change/plan"
	"volant/controller/server/model"
	"volant/controller/server/storage/store"
	"volant/internal/testkit/sample"
)

func TestPlanTabIsPagedAndEscaped(t *testing.T) {
	s := newTeamSite(t)
	report := plan.Report{Failures: []plan.Failure{{Hosts: []string{"web0"}, Message: "no route", Unreachable: true}}}
	for i := range 10_000 {
		host := fmt.Sprint("web", i)
		report.Hosts = append(report.Hosts, host)
		report.Entries = append(report.Entries, plan.Entry{Class: plan.ClassChange, Task: plan.Task{Name: "<b>`motd`", Module: "copy"}, Args: `{"dest": "/etc/motd"}`, Hosts: []string{host}, Diff: "+<i>" + host + "!"})
	}
	run := s.sampleRun("shop/deploy", "shop")
	run.Command = "plan"
	run.Lines, _ = sample.Plan(report)
	tab := "/runs/" + s.write(run) + "/plan"
	for query, want := range map[string]int{"": 100, "?page=100": 100, "?host=web77": 1, "?text=web9999!": 1, "?class=known_at_apply": 0} {
		text := s.want(http.StatusOK, "GET "+tab+query, "")
		if got := strings.Count(text, "&lt;b&gt;`motd`"); got != want || strings.Contains(text, "<i>web") || !strings.Contains(text, "on 9999 of 10000 hosts") || !strings.Contains(text, `href="`+tab+`"`) {
			t.Errorf("%s: got %d entries, want %d as text, the summary and the tab:\n%s", query, got, want, text)
		}
	}
	s.want(http.StatusBadRequest, "GET "+tab+"?class=x", "")
	if text := s.want(http.StatusOK, "GET /api/v2"+tab+"/markdown", ""); len(text) > 65_535 || !strings.Contains(text, "no route") {
		t.Errorf("got %d bytes of Markdown, want a comment with the failure", len(text))
	}
}

func TestApprovalPageIsBoundedAndNamesItsPages(t *testing.T) {
	s := newTeamSite(t)
	var report plan.Report
	for i := range 10_000 {
		report.Hosts = append(report.Hosts, fmt.Sprint("web", i))
	}
	for i := range 120 {
		task := plan.Task{ID: fmt.Sprint(i), Name: "Migrate", Module: "command"}
		report.Entries = append(report.Entries, plan.Entry{Class: plan.ClassUnevaluated, Task: task, Args: fmt.Sprintf(`{"cmd": "migrate %d"}`, i), Hosts: report.Hosts[:2]})
	}
	report.Entries[0].Hosts = report.Hosts
	run := s.sampleRun("shop/deploy", "shop")
	lines, digest := sample.Plan(report)
	run.Lines = lines
	q := &model.Request{State: model.RequestAwaitingApproval, Requested: time.Now(), AwaitingSince: time.Now(), Attempt: 1, Listing: &model.Listing{Hosts: report.Hosts}}
	q.Project, q.Job, q.Requester = "shop", "deploy", model.Requester{Kind: model.ByUser, Name: "member"}
	q.Options = model.Options{PlanRequest: 99, Plan: &model.PlanRef{Run: s.write(run), Digest: digest}}
	q.Definition = &model.Definition{Plan: true, Rollout: &model.Rollout{Waves: []model.WaveSize{{Amount: model.Amount{Hosts: 2}}, {Amount: model.Amount{Percent: 100}}}}}
	check(t, s.db.Update(t.Context(), func(tx *store.Tx) error { return tx.AddRequest(t.Context(), q) }))
	page := fmt.Sprint("GET /requests/", q.ID)

	text := s.want(http.StatusOK, page, "")
	rest := text
	for _, want := range []string{
		"?action=reject", "Plan: 120 commands, on 10000 of 10000 hosts", "starting with web0, web1.", "120 tasks cannot be undone", "120 resources on 2 pages",
		`id="waves"`, "and 9,798 more", `id="notundoable"`, "1 to 10 of 120", `id="plan"`, "1 to 100 of 120", "migrate 99", "Parameters",
	} {
		_, after, found := strings.Cut(rest, want)
		if !found {
			t.Fatalf("expected %q next on the page:\n%s", want, rest)
		}
		rest = after
	}
	if len(text) > 100<<10 {
		t.Errorf("expected a page of at most 100 KiB, got %d bytes", len(text))
	}
	if text := s.want(http.StatusOK, page+"?wave_text=web9999", ""); !strings.Contains(text, "Remaining hosts") || strings.Contains(text, "First 2 hosts") {
		t.Errorf("expected the filter to find the wave of a host:\n%s", text)
	}
	if text := s.want(http.StatusOK, page+"?text=119", ""); !strings.Contains(text, "an approval also covers what it hides") {
		t.Errorf("expected a note about the filter:\n%s", text)
	}
	s.want(http.StatusBadRequest, page+"?undo_page=x", "")
	if text := s.want(http.StatusOK, fmt.Sprint("GET /api/v2/requests/", q.ID), ""); !strings.Contains(text, `{"name":"First 2 hosts","hosts":["web0","web1"]}`) {
		t.Error("expected the first wave in the review of the API")
	}
}
