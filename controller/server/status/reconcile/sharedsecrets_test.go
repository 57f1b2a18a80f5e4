package reconcile

import (
	"testing"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/setup/jobs"
	"volant/controller/server/status/converge"
	"volant/controller/server/status/revision"
)

func TestSharedSecretWaitsUntilAllJobsCanFollow(t *testing.T) {
	type values = map[secretValue]valueUse
	old, present := secretValue{"pw", "old"}, secretValue{"pw", "new"}
	held := valueUse{obstacle: converge.FollowObstacle{Why: "Held.", NeedsUser: true}}
	closed := valueUse{obstacle: converge.FollowObstacle{Why: "Closed.", Window: true}}
	for _, c := range []struct {
		name, job, changed string
		db, api            values
		waits, blocked     bool
	}{
		{"earlier job", "db", "pw", values{old: {}}, values{old: held}, true, true},
		{"later job", "api", "pw", values{old: held}, values{old: {}}, true, true},
		{"job of the obstacle", "api", "pw", values{old: {}}, values{old: held}, true, true},
		{"another client", "cron", "pw", values{old: {}}, values{old: held}, true, true},
		{"run ended early", "db", "pw", values{old: {}}, values{old: {}, {name: "pw"}: held}, true, true},
		{"window", "db", "pw", values{old: {}}, values{old: closed}, true, false},
		{"different windows", "cron", "pw", values{old: closed}, nil, true, true},
		{"new host", "db", "pw", values{old: {}}, values{old: held, present: {}}, true, true},
		{"unrelated job", "mail", "pw", values{old: {}}, values{old: held}, false, false},
		{"other secret", "db", "key", values{old: {}}, values{old: held}, false, false},
		{"no obstacle", "db", "pw", values{old: {}}, values{old: {}}, false, false},
		{"rollout has the new value", "db", "pw", values{old: {}}, values{old: held, present: {requested: true}}, false, false},
		{"a user has run the earlier job", "api", "pw", values{present: {requested: true}}, values{old: held}, false, false},
	} {
		rc := &Service{memories: map[string]*jobMemory{
			"p/db":   {secretUse: secretUse{values: c.db}},
			"p/api":  {secretUse: secretUse{values: c.api}},
			"p/mail": {secretUse: secretUse{values: values{old: {}}}},
			"p/cron": {secretUse: secretUse{values: values{old: {}}, windows: []string{"sat"}}},
		}}
		client := converge.Other{After: []string{"p/db"}}
		f := converge.Facts{
			Project: "p", Job: c.job,
			Others: map[string]converge.Other{"p/db": {}, "p/mail": {}, "p/api": client, "p/cron": client},
			Doubts: map[string]converge.Doubt{"h": {Secrets: []string{c.changed}}},
		}
		secretSharing{memoryOf: rc.memoryOf}.awaitSharedSecrets(f, map[string]string{"pw": "new", "key": "new"}, nil)
		if got := f.Doubts["h"]; (got.Wait != "") != c.waits || got.Blocked != c.blocked {
			t.Errorf("%s: expected waiting %v and blocked %v, got %+v", c.name, c.waits, c.blocked, got)
		}
	}
}

func TestSharedSecretWaitsForRenamedJob(t *testing.T) {
	use := secretUse{values: map[secretValue]valueUse{{"pw", "old"}: {}, {"key", "old"}: {}, {"token", "old"}: {}}}
	rc := &Service{memories: map[string]*jobMemory{"p/lb": {secretUse: use}}}
	renamed := &jobs.Job{Secrets: map[string]string{"password": "pw"}, Env: map[string]jobs.EnvVar{"TOKEN": {Secret: "token"}}}
	renamed.Converge.Follow = []string{model.FollowSecrets}
	f := converge.Facts{Project: "p", Job: "lb", Others: map[string]converge.Other{
		"p/lb":  {After: []string{"p/app"}},
		"p/app": otherOf("p", renamed, nil, revision.History{}, survey{}),
	}}

	for name, waits := range map[string]bool{"pw": true, "token": true, "key": false} {
		got := secretSharing{memoryOf: rc.memoryOf}.sharedObstacle(f, secretValue{name, "new"})
		if got.NeedsUser != waits {
			t.Errorf("%s: expected waiting %v, got %+v", name, waits, got)
		}
	}
}

func TestUnreleasedJobHasSecretUse(t *testing.T) {
	e := &evidence{job: &jobs.Job{}, memory: &jobMemory{secrets: []string{"pw"}}}
	e.history.Hosts = map[string]revision.Applied{"h": {Incomplete: true}}
	if got := e.secretUse(converge.Facts{}, nil).values; len(got) != 1 {
		t.Errorf("expected the host of the first rollout to count, got %v", got)
	}
}

func TestKeptSecretOfBackupIsNotApplied(t *testing.T) {
	for _, c := range []struct {
		name, present string
		cause         model.ReasonKind
		waits         bool
	}{
		{"rotated since the backup", "new", model.ReasonRestored, true},
		{"not rotated", "old", model.ReasonRestored, false},
		{"rotated after a matching check", "new", model.ReasonInputChanged, false},
	} {
		e := &evidence{job: &jobs.Job{}, memory: &jobMemory{kept: map[string]string{"pw": "old"}}}
		e.restore.At = time.Unix(2, 0)
		e.history.Hosts = map[string]revision.Applied{"h": {Started: time.Unix(1, 0)}}
		e.now.Secrets = map[string]string{"pw": c.present}
		f := converge.Facts{Doubts: map[string]converge.Doubt{"h": {Cause: model.Event{Kind: c.cause}}}}

		secretSharing{memoryOf: func(string) *jobMemory { return e.memory }}.awaitRestoredSecrets(e, &f)
		if (f.Wait != "") != c.waits {
			t.Errorf("%s: expected waiting %v, got %q", c.name, c.waits, f.Wait)
		}
	}
}
