package ui_test

import (
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"time"

	"volant/controller/record"
	"volant/internal/testkit/sample"
)

// TestFindingCanBeSilenced silences a finding on the home page, and removes the silence.
func TestFindingCanBeSilenced(t *testing.T) {
	s := newSite(t)
	s.add(sample.Run{Begun: time.Now().Add(-time.Minute), Hosts: sample.Names("web", 3), Tasks: []sample.Task{
		{Name: "Install <nginx>", On: func(string) sample.Outcome { return sample.Outcome{Is: record.Failed, Message: "no space"} }},
	}})
	post := func(path string, form url.Values, want int) {
		t.Helper()
		r := httptest.NewRequest(http.MethodPost, path, strings.NewReader(form.Encode()))
		r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
		w := httptest.NewRecorder()
		s.ServeHTTP(w, r)
		if w.Code != want {
			t.Errorf("%s %v: status %d, want %d: %s", path, form, w.Code, want, w.Body)
		}
	}
	look := func(want string) {
		t.Helper()
		if page := s.get("/", http.StatusOK); !strings.Contains(page, want) {
			t.Errorf("the first page does not have %q:\n%s", want, page)
		}
	}
	fleet, err := s.history.Fleet(t.Context(), "")
	if err != nil || len(fleet.Findings) != 1 {
		t.Fatalf("%+v, %v", fleet, err)
	}
	form := url.Values{"state": {"failing"}, "job": {fleet.Findings[0].Job}, "task": {"Install <nginx>"}, "reason": {"disk <ordered>"}, "what": {"take"}}
	post("/findings", form, http.StatusSeeOther)
	look("Acknowledged by ana")
	form.Set("what", "silence")
	post("/findings", form, http.StatusUnprocessableEntity)
	form.Set("until", time.Now().AddDate(0, 0, 7).Format(time.DateOnly))
	post("/findings", form, http.StatusSeeOther)
	look("1 finding silenced")
	look("disk &lt;ordered&gt;")
	look("All findings are silenced.")
	post("/findings/2/end", nil, http.StatusSeeOther)
	look("Acknowledged by ana")
}

// TestPagesWarnOfLateSchedules: every page says that schedules are late.
func TestPagesWarnOfLateSchedules(t *testing.T) {
	s := newSite(t)
	now := time.Now()
	s.services.Now = func() time.Time { return now }
	s.services.Queue.StartLateClock()
	const text = "Scheduled runs are delayed by 2 min"
	if page := s.get("/runs", http.StatusOK); strings.Contains(page, text) {
		t.Error("at first they are late")
	}
	now = now.Add(2 * time.Minute)
	for _, path := range []string{"/", "/runs", "/jobs", "/hosts"} {
		if page := s.get(path, http.StatusOK); !strings.Contains(page, text) {
			t.Errorf("%s does not say so:\n%s", path, page)
		}
	}
}

func TestPendingChangesAreLabeled(t *testing.T) {
	s := newSite(t)
	applied := sample.Run{
		Begun: time.Now().Add(-time.Hour), Job: "infra/site", Hosts: []string{"web1"}, Commit: "1", Files: map[string]string{"site.yml": "1"},
		Tasks: []sample.Task{{Name: "Configure"}},
	}
	s.add(applied)
	check := applied
	check.Begun, check.Check, check.Commit, check.Files = time.Now().Add(-time.Minute), true, "2", map[string]string{"site.yml": "2"}
	check.Tasks = []sample.Task{{Name: "Configure", On: func(string) sample.Outcome { return sample.Outcome{Is: record.Changed} }}}
	s.add(check)
	for _, path := range []string{"/", "/hosts", "/hosts/web1"} {
		if page := s.get(path, http.StatusOK); !strings.Contains(page, ">Pending changes</span>") || strings.Contains(page, ">intended<") {
			t.Errorf("%s: want the label \"Pending changes\" in place of \"intended\":\n%s", path, page)
		}
	}
}
