package notify

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/storage/store"
	"volant/internal/testkit/sample"
	"volant/internal/testkit/storetest"
)

func (f *fixture) setFailure(failure model.Failure) {
	f.t.Helper()
	if err := f.DB.Update(f.t.Context(), func(tx *store.Tx) error { return tx.SetFailure(f.t.Context(), "", failure) }); err != nil {
		f.t.Fatal(err)
	}
}

// expect checks the kinds of the current failures and the notifications since the last call.
func (f *fixture) expect(kinds string, notifications ...string) {
	f.t.Helper()
	got := f.look()
	failures, err := f.DB.Failures(f.t.Context())
	var current []string
	for _, failure := range failures {
		current = append(current, string(failure.Kind))
	}
	slices.Sort(got)
	if err != nil || strings.Join(current, " ") != kinds || !slices.Equal(got, notifications) {
		f.t.Errorf("expected failures %q and notifications %q, got %q and %q, %v", kinds, notifications, current, got, err)
	}
}

func TestProjectFailureIsNotifiedOnce(t *testing.T) {
	f := newFixture(t)
	failure := model.Failure{Project: "infra", Kind: model.FailureCommit, Commit: "0123456789abcdef", Message: "volant.yml:1:1: wrong", Since: f.now}
	f.setFailure(failure)
	f.expect("commit", "infra: broken commit|volant.yml:1:1: wrong\nCommit: 0123456789ab")
	failure.Message = "still wrong"
	f.setFailure(failure)
	f.expect("commit")
	failure.Message = ""
	f.setFailure(failure)
	f.expect("", "infra: broken commit (resolved)|")
	f.expect("")
}

func TestRejectedPushIsAFailureUntilTheJobRuns(t *testing.T) {
	f := newFixture(t)
	reject := func() {
		storetest.Exec(t, f.DB, `INSERT INTO requests (project, job, state, spec, who, reason, asked, cause, error)
			VALUES ('infra', 'site', 'broken', $1, 'push', '', 1000, 'not_admitted', 'A prompt has no value.')`, specOf(model.ByPush, "{}"))
	}
	reject()
	f.expect("push", "infra/site: push rejected|A prompt has no value.")
	reject()
	f.run(nil, "{}") // requested before the push
	f.expect("push")
	for _, options := range []string{`{"check":true}`, `{"limit":"web1"}`} {
		f.run(nil, options)
		storetest.Exec(t, f.DB, "UPDATE requests SET asked = 2000 WHERE NOT judged")
		f.expect("push")
	}
	f.run(nil, "{}")
	storetest.Exec(t, f.DB, "UPDATE requests SET asked = 2000 WHERE NOT judged")
	f.expect("", "infra/site: push rejected (resolved)|")
}

func TestRunWithoutHostsIsAFailure(t *testing.T) {
	f := newFixture(t, "failed", "ok")
	id, err := sample.Write(string(f.History.Records()), sample.Run{Begun: f.now})
	if err = errors.Join(err, f.History.Add(t.Context(), id)); err != nil {
		t.Fatal(err)
	}
	f.put("over", id, "{}", "")
	f.expect("inventory", "infra/site failed|The inventory has no hosts.")
	f.run(nil, "{}")
	f.expect("", "infra/site has recovered|")
}

func TestRunThatEndsBeforeItHasHostsIsNotified(t *testing.T) {
	f := newFixture(t)
	r := record.New(record.Run{ID: "20260101-000000-00000001", Begun: f.now, Command: "playbook", Job: "infra/site"}, &record.Secrets{})
	if err := errors.Join(r.Open(string(f.History.Records())), r.Close(4, nil, errors.New("The playbook is not valid."), ""), f.History.Add(t.Context(), r.ID())); err != nil {
		t.Fatal(err)
	}
	f.put("over", r.ID(), "{}", "")
	f.expect("", "infra/site failed|The playbook is not valid.")
}

func TestNotificationOfAnEarlierReleaseIsDelivered(t *testing.T) {
	f := newFixture(t)
	storetest.Exec(t, f.DB, "INSERT INTO notices (target, way, state, at, due, body) VALUES ('ops', 'webhook', 'waiting', $1, $1, $2)", f.now.UnixMilli(),
		`{"title":"infra/site failed","text":"no space","job":"infra/site","outcome":"failed","before":"ok","check":false,"url":"u","number_of_hosts":1}`)
	f.expect("", "infra/site failed|no space")
}

func TestOfflineHostOfAConvergingJobIsNoFailure(t *testing.T) {
	f := newFixture(t)
	f.run(offline, "{}")
	if got := f.look(); len(got) > 0 {
		t.Errorf("expected no notification for a pending host, got %q", got)
	}
	f.run(lost, "{}")
	if got := f.look(); len(got) != 1 {
		t.Errorf("expected a notification for a lost host, got %q", got)
	}
}
