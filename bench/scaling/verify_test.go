package scaling_test

import (
	"fmt"
	"maps"
	"net/url"
	"time"
)

// list returns all pages of a list of the API.
func list[T any](s *site, path string) (items []T) {
	s.t.Helper()
	for query := "?limit=500"; ; {
		var page struct {
			Items []T
			Next  string `json:"next_cursor"`
		}
		s.call(path+query, "", &page)
		items = append(items, page.Items...)
		if page.Next == "" {
			return items
		}
		query = "?limit=500&cursor=" + url.QueryEscape(page.Next)
	}
}

func hostName(number int) string { return fmt.Sprintf("s%05d", number) }

// expectOnce fails the test unless counts has each host once, and nothing else.
func (s *site) expectOnce(what string, counts map[string]int) {
	s.t.Helper()
	var wrong []string
	others := maps.Clone(counts)
	for number := 1; number <= s.hosts; number++ {
		name := hostName(number)
		if counts[name] != 1 {
			wrong = append(wrong, fmt.Sprintf("%s has %d", name, counts[name]))
		}
		delete(others, name)
	}
	for name := range others {
		wrong = append(wrong, name+" is unknown")
	}
	if len(wrong) > 0 {
		s.t.Errorf("expected each host to have one %s, but %d differ: %q", what, len(wrong), wrong[:min(len(wrong), 10)])
		return
	}
	fmt.Printf("   each of the %d hosts has exactly one %s\n", s.hosts, what)
}

func (s *site) verifyEnrolled() {
	counts := map[string]int{}
	for _, host := range list[struct{ Name string }](s, "/enrolled-hosts") {
		counts[host.Name]++
	}
	s.expectOnce("enrollment", counts)
}

// checkRun is a sliced check that has ended.
type checkRun struct {
	id      int64
	begun   time.Time
	before  balancer // when it began
	faulty  bool     // a server failed during it
	resumes int
}

type hostResult struct {
	Name, Outcome string
	Run           string `json:"run_id"`
}

// verifyCheck compares the result of a check with the records of its runs and with Hosts.
func (s *site) verifyCheck(c checkRun) {
	var pipeline struct {
		Status, Message string
		Stages          []struct {
			Attempts []struct {
				Request  int64 `json:"request_id"`
				Replaced bool
			}
		}
	}
	s.call(fmt.Sprint("/pipelines/", c.id), "", &pipeline)
	if pipeline.Status != "succeeded" {
		s.t.Errorf("expected the check to succeed, got the status %s: %s", pipeline.Status, pipeline.Message)
	}

	// A run that lost its server does not count, even if it finished while it was cut off.
	completed, ranOn, attempts, lost, unreachable := map[string]int{}, map[string]string{}, 0, 0, 0
	for _, stage := range pipeline.Stages {
		for _, attempt := range stage.Attempts {
			var request struct {
				Run       string `json:"run_id"`
				Server    string `json:"server_id"`
				RunStatus string `json:"run_status"`
			}
			s.call(fmt.Sprint("/requests/", attempt.Request), "", &request)
			attempts++
			if attempt.Replaced || request.Run == "" || request.RunStatus == "interrupted" {
				lost++
				continue
			}
			for _, host := range list[hostResult](s, "/runs/"+request.Run+"/hosts") {
				switch host.Outcome {
				case "ok":
					completed[host.Name]++
					ranOn[host.Name] = request.Server
				case "unreachable":
					unreachable++
				}
			}
		}
	}
	fmt.Printf("   %d slices took %d runs, of which %d were lost; %d hosts were unreachable in a run; the check was resumed %d times\n",
		len(pipeline.Stages), attempts, lost, unreachable, c.resumes)
	if c.faulty == (attempts == len(pipeline.Stages)) {
		s.t.Error("expected slices to be repeated if a server failed, and only then")
	}
	s.expectOnce("result in the runs that were not lost", completed)

	results := map[string]int{}
	for _, host := range list[hostResult](s, fmt.Sprintf("/pipelines/%d/hosts", c.id)) {
		if host.Outcome == "ok" {
			results[host.Name]++
		} else {
			results[host.Name+" as "+host.Outcome]++
		}
	}
	s.expectOnce("result in the check", results)
	s.verifyInSync(c.begun)
	s.verifyPlacement(c, ranOn)
}

// verifyInSync expects Hosts to show each host as in sync, and as seen since a time.
func (s *site) verifyInSync(since time.Time) {
	type host struct {
		Name, Status string
		Seen         time.Time `json:"last_seen_at"`
	}
	counts := map[string]int{}
	for _, h := range list[host](s, "/hosts") {
		if h.Status == "in_sync" && !h.Seen.Before(since.Truncate(time.Second)) {
			counts[h.Name]++
		}
	}
	s.expectOnce("current line in Hosts", counts)
}

// verifyPlacement expects each host whose agent has not moved to have run on that agent's server.
func (s *site) verifyPlacement(c checkRun, ranOn map[string]string) {
	var stayed, stayedBeside, moved, movedBeside int
	for number := 1; number <= s.hosts; number++ {
		before, after, ran := c.before.serverOf(number), s.balancer.serverOf(number), ranOn[hostName(number)]
		hosts, beside := &stayed, &stayedBeside
		if before != after {
			hosts, beside = &moved, &movedBeside
		}
		*hosts++
		if ran == before.id || ran == after.id {
			*beside++
		}
	}
	fmt.Printf("   beside their agents ran %d of the %d hosts that stayed on a server, and %d of the %d that moved\n", stayedBeside, stayed, movedBeside, moved)
	if stayedBeside != stayed {
		s.t.Error("expected each host that stayed on a server to run there")
	}
}
