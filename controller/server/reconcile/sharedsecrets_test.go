package reconcile

import (
	"testing"

	"volant/controller/server/converge"
)

func TestSharedSecretWaitsForTheRolloutThatDependsOnIt(t *testing.T) {
	for _, c := range []struct {
		name, job, changed, inRollout, inDatabase string
		rollout                                   int64
		waits                                     bool
	}{
		{"earlier job", "db", "pw", "old", "old", 7, true},
		{"job of the rollout", "api", "pw", "old", "old", 7, true},
		{"unrelated job", "mail", "pw", "old", "old", 7, false},
		{"other secret", "db", "key", "old", "old", 7, false},
		{"no rollout", "db", "pw", "old", "old", 0, false},
		{"rollout has the new value", "db", "pw", "new", "old", 7, false},
		{"a user has run the earlier job", "api", "pw", "old", "new", 7, false},
	} {
		rc := &Service{memories: map[string]*jobMemory{
			"p/db":  {secretUse: secretUse{all: map[string][]string{"pw": {c.inDatabase}}}},
			"p/api": {secretUse: secretUse{rollout: c.rollout, stalled: true, latest: map[string]string{"pw": c.inRollout}}},
		}}
		f := converge.Facts{
			Project: "p", Job: c.job,
			Others: map[string]converge.Other{"p/db": {}, "p/mail": {}, "p/api": {After: []string{"p/db"}}},
			Doubts: map[string]converge.Doubt{"h": {Secrets: []string{c.changed}}},
		}
		awaitSharedSecrets(f, map[string]string{"pw": "new", "key": "new"}, rc.memoryOf)
		if got := f.Doubts["h"]; (got.Wait != "") != c.waits || got.Blocked != c.waits {
			t.Errorf("%s: expected waiting to be %v, got %+v", c.name, c.waits, got)
		}
	}
}
