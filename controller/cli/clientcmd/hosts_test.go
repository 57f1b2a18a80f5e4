package clientcmd

import (
	"strings"
	"testing"
)

func TestHostShowsItsCausesAndHolds(t *testing.T) {
	got := answer(t, map[string]string{
		"hosts/a":                      `{"name":"a","jobs":[{"job":"p/j","findings":[{"status":"failed","task":"Copy","message":"disk full"}]}]}`,
		"holds?host=a&limit=500":       `{"items":[{"id":4,"project":"p","job":"j","held_by":"ana"}]}`,
		"convergence?host=a&limit=500": `{"items":[{"project":"p","job":"k","status":"pending","reason":"The host is offline."}]}`,
		"hosts/a/watches?limit=500":    `{"items":[{"project":"p","job":"j","problem":"No server listens."}]}`,
	}, HostsCommand, "show", "a")
	for _, want := range []string{"Copy: disk full", "Hold 4:", "by ana", "Pending: The host is offline.", "out of date: No server listens."} {
		if !strings.Contains(got, want) {
			t.Errorf("expected %q, got:\n%s", want, got)
		}
	}
}

// The server also marks the results of a replaced host as removed, although its jobs include it.
func TestRemovedResultMayBeOfAReplacedHost(t *testing.T) {
	got := answer(t, map[string]string{
		"hosts/a":                      `{"name":"a","jobs":[{"job":"p/j","removed":true}]}`,
		"holds?host=a&limit=500":       `{}`,
		"hosts/a/watches?limit=500":    `{}`,
		"convergence?host=a&limit=500": `{}`,
	}, HostsCommand, "show", "a")
	if want := "left the job or was replaced"; !strings.Contains(got, want) {
		t.Errorf("expected %q, got:\n%s", want, got)
	}
}

func TestHostOmitsRemovedJobs(t *testing.T) {
	const removed = `{"job":"p/old","status":"drifted","removed":true,"job_removed":true,"findings":[{"task":"Announce"}]}`
	for jobs, want := range map[string]string{removed: "All jobs that ran on the host were removed.", `{"job":"p/site"},` + removed: "Job p/site:"} {
		got := answer(t, map[string]string{
			"hosts/a": `{"name":"a","jobs":[` + jobs + `]}`, "holds?host=a&limit=500": "{}", "convergence?host=a&limit=500": "{}", "hosts/a/watches?limit=500": "{}",
		}, HostsCommand, "show", "a")
		if !strings.Contains(got, want) || strings.Contains(got, "p/old") || strings.Contains(got, "Announce") {
			t.Errorf("expected %q and nothing of the removed job, got:\n%s", want, got)
		}
	}
}
