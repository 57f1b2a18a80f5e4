package ui_test

import (
	"net/http"
	"net/http/httptest"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"volant/controller/report/record"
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
	form := url.Values{"finding": {fleet.Findings[0].ExactID()}, "reason": {"disk <ordered>"}, "what": {"take"}}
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
	look("even another one after a repair")

	post("/findings", form, http.StatusSeeOther)
	s.add(sample.Run{Begun: time.Now(), Hosts: sample.Names("web", 3), Tasks: []sample.Task{{Name: "Install <nginx>"}}})
	s.history.ExpireFleet()
	s.expect("/", "All hosts are in sync.", "1 finding silenced", "do not have the finding now", "End silence")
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

// failsIn is a run in which a task fails on hosts, each with its message.
func failsIn(messages map[string]string) sample.Run {
	return sample.Run{
		Hosts: []string{"db1", "web1", "web2", "web3"}, Groups: map[string][]string{"canary": {"web1", "db1"}},
		Tasks: []sample.Task{{Name: "Install", On: func(host string) sample.Outcome {
			if messages[host] == "" {
				return sample.Outcome{}
			}
			return sample.Outcome{Is: record.Failed, Message: messages[host]}
		}}},
	}
}

// markForm returns the form that acknowledges the finding with a message on a page.
func (s *site) markForm(path, message string) url.Values {
	s.t.Helper()
	_, list, _ := strings.Cut(s.get(path, http.StatusOK), `id="findings"`)
	found := regexp.MustCompile(`(?s)` + message + `.*?name="finding" value="([^"]+)"`).FindStringSubmatch(list)
	if found == nil {
		s.t.Fatalf("expected a form for the finding %q on %s, got %s", message, path, list)
	}
	return url.Values{"finding": {found[1]}, "what": {"take"}}
}

func TestMarkCoversOnlyTheHostsThatWereShown(t *testing.T) {
	s := newSite(t)
	run := failsIn(map[string]string{"web1": "no space", "web2": "no space", "db1": "no memory"})
	run.Begun = time.Now().Add(-time.Hour)
	s.add(run)
	stale := s.markForm("/", "no space")

	s.postForm("/findings", s.markForm("/?group=canary", "no space"), http.StatusSeeOther)
	s.expect("/", "Acknowledged by ana only on")

	run = failsIn(map[string]string{"web1": "no space", "web2": "no space", "web3": "no space", "db1": "no memory"})
	run.Begun = time.Now().Add(-time.Minute)
	s.add(run)
	if page := s.postForm("/findings", stale, http.StatusUnprocessableEntity); !strings.Contains(page, "has changed since it was shown") {
		t.Errorf("expected a refusal after web3 has joined the finding, got %s", page)
	}

	marks, err := s.services.DB.Marks(t.Context(), time.Now())
	if err != nil || len(marks) != 1 || !slices.Equal(marks[0].Key.Hosts, []string{"web1"}) {
		t.Errorf("expected one mark on web1, got %+v and %v", marks, err)
	}
}
