package api_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"volant/controller/record"
	"volant/controller/server/model"
	"volant/controller/server/runindex"
	"volant/internal/testkit/sample"
)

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
	var fleet runindex.Fleet
	s.get("/api/v1/fleet", http.StatusOK, &fleet)
	if len(fleet.Findings) != 1 {
		t.Fatalf("%+v", fleet)
	}
	send := func(method, path, body string, want int) (m model.Mark) {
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
	about := fmt.Sprintf(`{"state": "failing", "job": %q, "task": "Install"`, fleet.Findings[0].Job)
	if m := send(http.MethodPost, "/api/v1/findings/marks", about+`}`, http.StatusCreated); m.User != "ana" || m.ID == 0 {
		t.Errorf("taken: %+v", m)
	}
	until := time.Now().Add(time.Hour).Format(time.RFC3339)
	send(http.MethodPost, "/api/v1/findings/marks", about+`, "until": "`+until+`"}`, http.StatusUnprocessableEntity) // no reason
	m := send(http.MethodPost, "/api/v1/findings/marks", about+`, "hosts": ["web1"], "reason": "known", "until": "`+until+`"}`, http.StatusCreated)
	s.get("/api/v1/fleet", http.StatusOK, &fleet)
	if len(fleet.Findings) != 1 || len(fleet.Findings[0].Hosts) != 1 || len(fleet.Silenced) != 1 || fleet.Silenced[0].Mark.Reason != "known" {
		t.Errorf("silenced on one host: %+v, %+v", fleet.Findings, fleet.Silenced)
	}
	send(http.MethodDelete, fmt.Sprintf("/api/v1/findings/marks/%d", m.ID), "", http.StatusNoContent)
	send(http.MethodDelete, fmt.Sprintf("/api/v1/findings/marks/%d", m.ID), "", http.StatusNotFound)
}
