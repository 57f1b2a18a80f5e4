package clientcmd

import (
	"strings"
	"testing"
)

func TestStatusAgreesWithThePages(t *testing.T) {
	got := answer(t, map[string]string{
		"account": "{}", "pause": "{}", "holds?limit=500": "{}",
		"queue?limit=500": `{"items":[{"requested_by":{"name":"convergence"},"initiator":"a rollout"},{"requested_by":{"name":"ana"},"initiator":"ana"},
			{"run_status":"failed","only_unreachable":true}]}`,
		"fleet": `{"failed_jobs":[{"pipeline":{"id":3,"project":"p","job":"a","kind":"rollout","status":"rolled_back"}},
			{"request":{"id":4,"project":"p","job":"b","status":"error"}},{"job":"p/c","run":{"id":"r","status":"failed","error":"syntax"}}],
			"unreleased_jobs":[{"job":"p/d","summary":"Correct or revert it."}]}`,
	}, StatusCommand)
	for _, want := range []string{"p/a rollout 3: rolled back", "Request 4 of p/b: error", "Run r of p/c: failed. syntax", "  a rollout", "ana", "Unreachable", "p/d: Correct or revert it."} {
		if !strings.Contains(got, want) {
			t.Errorf("expected %q, got:\n%s", want, got)
		}
	}
}
