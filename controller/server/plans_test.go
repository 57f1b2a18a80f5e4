package server_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"volant/controller/change/plan"
	"volant/controller/server/sample"
)

func TestPlanTabIsPagedAndEscaped(t *testing.T) {
	s := newTeamSite(t)
	report := plan.Report{Failures: []plan.Failure{{Hosts: []string{"web0"}, Message: "no route", Unreachable: true}}}
	for i := range 10_000 {
		host := fmt.Sprint("web", i)
		report.Hosts = append(report.Hosts, host)
		report.Entries = append(report.Entries, plan.Entry{Class: plan.ClassChange, Task: plan.Task{Name: "<b>motd"}, Hosts: []string{host}, Diff: "+<i>" + host + "!"})
	}
	run := s.sampleRun("shop/deploy", "shop")
	run.Command = "plan"
	run.Lines, _ = sample.Plan(report)
	tab := "/runs/" + s.write(run) + "/plan"
	for query, want := range map[string]int{"": 50, "?page=200": 50, "?host=web77": 1, "?text=web9999!": 1, "?class=known_at_apply": 0} {
		text := s.want(http.StatusOK, "GET "+tab+query, "")
		if got := strings.Count(text, "&lt;b&gt;motd"); got != want || strings.Contains(text, "<i>web") || !strings.Contains(text, "9999 to change") || !strings.Contains(text, `href="`+tab+`"`) {
			t.Errorf("%s: got %d entries, want %d as text, the summary and the tab:\n%s", query, got, want, text)
		}
	}
	s.want(http.StatusBadRequest, "GET "+tab+"?class=x", "")
	if text := s.want(http.StatusOK, "GET /api/v2"+tab+"/markdown", ""); len(text) > 65_535 || !strings.Contains(text, "no route") {
		t.Errorf("got %d bytes of Markdown, want a comment with the failure", len(text))
	}
}
