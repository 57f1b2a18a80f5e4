package api_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/web/api"
	"volant/internal/testkit/sample"
)

// mark calls an operation on a finding or a mark.
func (s *service) mark(t *testing.T, method, path, body string, want int) (m api.Mark) {
	t.Helper()
	r, err := http.NewRequest(method, s.URL+path, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	r.Header.Set("Authorization", "Bearer ana")
	r.Header.Set("Content-Type", "application/json")
	resp, err := http.DefaultClient.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close() //nolint:errcheck // only read
	if resp.StatusCode != want {
		t.Errorf("%s %s %s: status %d, want %d", method, path, body, resp.StatusCode, want)
	}
	_ = json.NewDecoder(resp.Body).Decode(&m) // not every answer has one
	return m
}

// TestFindingCanBeMarkedAndUnmarked acknowledges a finding, silences it and removes the mark.
func TestFindingCanBeMarkedAndUnmarked(t *testing.T) {
	s := newService(t)
	id, err := sample.Write(s.records, sample.Run{Begun: time.Now().Add(-time.Minute), Hosts: []string{"web1", "web2"}, Tasks: []sample.Task{
		{Name: "Install", On: func(string) sample.Outcome { return sample.Outcome{Is: record.Failed, Message: "no space"} }},
	}})
	if err == nil {
		err = s.history.Add(t.Context(), id)
	}
	if err != nil {
		t.Fatal(err)
	}
	var open, silenced api.Page[api.Finding]
	s.get("/api/v2/findings", http.StatusOK, &open)
	if len(open.Items) != 1 {
		t.Fatalf("%+v", open)
	}
	finding := "/api/v2/findings/" + open.Items[0].ID
	if m := s.mark(t, http.MethodPost, finding+"/acknowledge", `{}`, http.StatusCreated); m.CreatedBy != "ana" || m.ID == 0 {
		t.Errorf("taken: %+v", m)
	}
	until := time.Now().Add(time.Hour).Format(time.RFC3339)
	s.mark(t, http.MethodPost, finding+"/silence", `{"expires_at": "`+until+`"}`, http.StatusUnprocessableEntity) // no reason
	m := s.mark(t, http.MethodPost, finding+"/silence", `{"hosts": ["web1"], "reason": "known", "expires_at": "`+until+`"}`, http.StatusCreated)
	s.get("/api/v2/findings", http.StatusOK, &open)
	s.get("/api/v2/findings?silenced=true", http.StatusOK, &silenced)
	if len(open.Items) != 1 || len(open.Items[0].Hosts) != 1 || len(silenced.Items) != 1 || silenced.Items[0].Mark.Reason != "known" {
		t.Errorf("silenced on one host: %+v, %+v", open, silenced)
	}
	s.mark(t, http.MethodDelete, fmt.Sprintf("/api/v2/marks/%d", m.ID), "", http.StatusNoContent)
	s.mark(t, http.MethodDelete, fmt.Sprintf("/api/v2/marks/%d", m.ID), "", http.StatusNotFound)
}

func TestFindingOfAGroupStandsForItsHostsInThatGroup(t *testing.T) {
	s := newService(t)
	id, err := sample.Write(s.records, sample.Run{
		Begun: time.Now().Add(-time.Minute), Hosts: []string{"web1", "web2"}, Groups: map[string][]string{"canary": {"web2"}},
		Tasks: []sample.Task{{Name: "Install", On: func(string) sample.Outcome { return sample.Outcome{Is: record.Failed, Message: "no space"} }}},
	})
	if err := errors.Join(err, s.history.Add(t.Context(), id)); err != nil {
		t.Fatal(err)
	}
	var all, canary api.Page[api.Finding]
	s.get("/api/v2/findings", http.StatusOK, &all)
	s.get("/api/v2/findings?group=canary", http.StatusOK, &canary)

	silence := `{"reason": "known", "expires_at": "` + time.Now().Add(time.Hour).Format(time.RFC3339) + `"}`
	if m := s.mark(t, http.MethodPost, "/api/v2/findings/"+canary.Items[0].ID+"/silence", silence, http.StatusCreated); !slices.Equal(m.Hosts, []string{"web2"}) {
		t.Errorf("expected a silence on web2, got %+v", m)
	}
	exact := "/api/v2/findings/" + all.Items[0].ExactID + "/acknowledge"
	s.mark(t, http.MethodPost, exact, `{}`, http.StatusConflict)
	s.mark(t, http.MethodPost, exact, `{"hosts": ["web1"]}`, http.StatusCreated)
}

// TestPageOfFindingsCostsLittleForTheOthers counts the allocations for one finding of many, all of
// which one mark covers. A client that reads every page multiplies them by the number of pages.
func TestPageOfFindingsCostsLittleForTheOthers(t *testing.T) {
	const hosts = 300
	s := newService(t)
	names := sample.Names("web", hosts)
	id, err := sample.Write(s.records, sample.Run{Begun: time.Now().Add(-time.Minute), Hosts: names, Tasks: []sample.Task{
		{Name: "Install", On: func(host string) sample.Outcome {
			return sample.Outcome{Is: record.Failed, Message: fmt.Sprintf("no space: %x", host)}
		}},
	}})
	if err == nil {
		err = s.history.Add(t.Context(), id)
	}
	if err != nil {
		t.Fatal(err)
	}
	var page api.Page[api.Finding]
	s.get("/api/v2/findings?limit=500", http.StatusOK, &page)
	if len(page.Items) != hosts {
		t.Fatalf("got %d findings, want %d", len(page.Items), hosts)
	}
	perFinding := func() float64 {
		return testing.AllocsPerRun(3, func() { s.get("/api/v2/findings?limit=1", http.StatusOK, &page) }) / hosts
	}
	if got := perFinding(); got > 4 {
		t.Errorf("got %.1f allocations for each finding, want at most 4", got)
	}

	key := model.FindingKey{State: model.HostFailed, Job: page.Items[0].Job, Task: "Install", Hosts: names}
	if err := s.history.Mark(model.Unrestricted(t.Context()), &model.Mark{Key: key}); err != nil {
		t.Fatal(err)
	}
	if got := perFinding(); got > 15 {
		t.Errorf("with a mark, got %.1f allocations for each finding, want at most 15", got)
	}
}
