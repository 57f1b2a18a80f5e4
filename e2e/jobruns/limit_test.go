package jobruns_test

import (
	"strings"
	"testing"
)

// commandLine returns a function that runs volant as a client, and expects an exit code and some
// texts.
func (s *stagesSite) commandLine() func(args string, code int, texts ...string) string {
	remoteCommand := s.remoteCommand()
	return func(args string, code int, texts ...string) string {
		s.t.Helper()
		cmd := remoteCommand(strings.Fields(args)...)
		out, _ := cmd.CombinedOutput() // its code is checked
		if got := cmd.ProcessState.ExitCode(); got != code {
			s.t.Fatalf("volant %s: expected the exit code %d, got %d:\n%s", args, code, got, out)
		}
		expectTexts(s.t, "volant "+args, string(out), texts...)
		return string(out)
	}
}

// runOf waits for the run of a request to end.
func (s *stagesSite) runOf(request string) (run string) {
	s.t.Helper()
	s.says("/api/v2/requests/"+request, `"status":"finished"`)
	var q struct {
		Run string `json:"run_id"`
	}
	s.api("ana", "/requests/"+request, "", &q)
	return q.Run
}

func TestRunSaysWhatItsLimitLeavesOut(t *testing.T) {
	t.Parallel()
	s := newStagesSite(t, map[string]string{
		"volant.yml": "defaults: {inventory: hosts, playbook: site.yml}\njobs:\n  whole: {}\n  some: {limit: 'h1,h2'}\n",
		"site.yml":   "- {hosts: all, gather_facts: false, tasks: [{debug: {}}]}\n",
	})
	s.says("/jobs", "/jobs/infra/some")
	volant := s.commandLine()

	volant("playbook infra/whole --limit=-h1", 1, "match no host: -h1")
	s.says("/runs/"+s.runOf("1"), "match no host: -h1")

	volant("playbook infra/some --limit h1,h44,h3,!h55", 0, "ignoring: h44", "The limit h3 matches only hosts outside")
	run := s.runOf("2")
	const limit = "h1,h44,h3,!h55 within h1,h2"
	for where, text := range map[string]string{
		"the page": s.says("/runs/"+run, "Limit: "+limit, "match no host: h44, h3, h55"),
		"the list": s.says("/runs", limit),
		"the API":  s.says("/api/v2/runs", `"limit":"`+limit),
		"the tool": volant("runs show "+run, 0, limit, "Matches no host", "h44"),
	} {
		if strings.Contains(text, "~^(") {
			t.Errorf("%s has the internal limit:\n%s", where, text)
		}
	}
	s.says("/api/v2/runs/"+run, `"unmatched_limit":["h44","h3","h55"]`)

	volant("playbook infra/whole --limit h1,h44", 0)
	s.says("/runs/"+s.runOf("3"), "Limit: h1,h44<", "match no host: h44")
	volant("playbook infra/some --limit h1", 0)
	if _, page := s.get("ana", "/runs/"+s.runOf("4")); strings.Contains(page, "match no host") {
		t.Errorf("expected no note about a correct limit:\n%s", page)
	}
}
