package notify

import (
	"context"
	"slices"
	"strings"
	"testing"

	"volant/controller/server/model"
	"volant/controller/server/storage/store"
	"volant/internal/testkit/storetest"
)

func TestApprovalIsNotifiedOnce(t *testing.T) {
	for change, want := range map[string]string{
		"state = 'waiting', approved = 'ben'":                      "was approved by ben",
		"state = 'withdrawn', cause = 'expired', error = 'Late.'":  "has expired",
		"state = 'withdrawn', cause = 'canceled', error = 'Oops.'": "",
	} {
		f := newFixture(t)
		f.Review = func(context.Context, *model.Request) (*model.Review, error) {
			return &model.Review{HostsError: "No list."}, nil
		}
		q := &model.Request{RunSpec: model.RunSpec{Project: "infra", Job: "site"}, State: model.RequestAwaitingApproval, AwaitingSince: f.now, Attempt: 1}
		if err := f.DB.Update(t.Context(), func(tx *store.Tx) error { return tx.AddRequest(t.Context(), q) }); err != nil {
			t.Fatal(err)
		}
		expect := func(text string) {
			t.Helper()
			if err := f.evaluateApprovals(t.Context()); err != nil {
				t.Fatal(err)
			}
			if got := f.look(); len(got) != min(1, len(text)) || !strings.Contains(strings.Join(got, ""), text) {
				t.Errorf("%s: got %q, want %q", change, got, text)
			}
		}
		expect("") // the hosts may still be listed
		f.now = f.now.Add(awaitHosts)
		expect("Hosts: unknown. No list.")
		if err := f.evaluateApproval(t.Context(), q); err != nil { // as a server does that read it at the same time
			t.Fatal(err)
		}
		expect("")
		storetest.Exec(t, f.DB, "UPDATE requests SET "+change)
		expect(want)
		expect("")
	}
}

func TestApprovalMailDoesNotSayThatTheRunStarted(t *testing.T) {
	q := &model.Request{ID: 7, RunSpec: model.RunSpec{Project: "infra", Job: "site"}}
	q.Requester.Name = "ana"
	text := newFixture(t).describeApproval(q, &model.Review{}, "rejected").plain()
	if !strings.Contains(text, "Requested by: ana") || strings.Contains(text, "Started by") {
		t.Errorf("got %q, want ana only as the requester", text)
	}
}

func TestLimitedScheduleHasItsOwnOutcome(t *testing.T) {
	var subjects []string
	for _, limit := range []string{"", "web", "db/1/2"} {
		o := store.RequestResult{Request: &model.Request{State: model.RequestFailed, RunSpec: model.RunSpec{
			Project: "infra", Job: "site", Requester: model.Trigger(model.BySchedule), Options: model.Options{Limit: limit},
		}}}
		subject := subjectOf(o)
		if outcomeOf(o) != "failed" || slices.Contains(subjects, subject) || strings.Count(subject, "/") != 1 {
			t.Errorf("limit %q: got %q for %q, want a failure with its own subject", limit, outcomeOf(o), subject)
		}
		subjects = append(subjects, subject)
	}
}
