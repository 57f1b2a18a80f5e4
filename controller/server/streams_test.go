package server_test

import (
	"context"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"volant/controller/server/setup/settings"
	"volant/internal/testkit/sample"
	"volant/internal/testkit/testwait"
)

// TestStreamsEndWithRights revokes access in several ways while users follow a run.
func TestStreamsEndWithRights(t *testing.T) {
	s := newTeamSite(t)
	run := s.sampleRun("shop/deploy", "shop")
	run.Tasks = make([]sample.Task, 2000)
	going, err := sample.Begin(s.dir+"/records", run)
	check(t, err)
	t.Cleanup(func() { check(t, going.End()) })
	going.Step()
	s.awaitIndex(run.ID, false)

	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	paths := []string{"/api/v2/runs/ID/events", "/api/v2/runs/ID/record?follow=true"}
	var completeRecords atomic.Int64
	follow := func(token string) *atomic.Int64 {
		open := new(atomic.Int64)
		for _, path := range paths {
			r, err := http.NewRequestWithContext(ctx, http.MethodGet, s.address+strings.Replace(path, "ID", run.ID, 1), nil)
			check(t, err)
			r.Header.Set("Authorization", "Bearer "+token)
			response, err := http.DefaultClient.Do(r) //nolint:bodyclose // closed below
			check(t, err)
			if response.StatusCode != http.StatusOK {
				t.Fatalf("%s: status %d, want 200", path, response.StatusCode)
			}
			open.Add(1)
			go func() { // ends with the stream or with ctx
				if _, err := io.Copy(io.Discard, response.Body); err == nil && strings.Contains(path, "/record") {
					completeRecords.Add(1)
				}
				_ = response.Body.Close()
				open.Add(-1)
			}()
		}
		return open
	}
	removed, leftTeam, stays := follow(s.users["operator"].token), follow(s.users["member"].token), follow(s.newToken("name=CI&scope=read&days=1"))

	s.send("POST /access/people/operator/remove", "reason=test", "Content-Type", formType)
	next, err := settings.Read(s.dir)
	check(t, err)
	next.Groups["others"] = []string{"operator"}
	s.settings.Replace(next)
	testwait.Until(t, "the end of the streams of users without access", func() bool {
		going.Step()
		return removed.Load()+leftTeam.Load() == 0
	})
	if n := completeRecords.Load(); n != 0 {
		t.Errorf("expected the streams of an unfinished record to be aborted, but %d ended normally", n)
	}
	if n := stays.Load(); n != int64(len(paths)) {
		t.Errorf("the administrator has %d open streams, want %d", n, len(paths))
	}
}
