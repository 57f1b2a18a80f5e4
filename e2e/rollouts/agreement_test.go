package rollouts

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"volant/controller/server/model"
)

// patience is how long a step of a fleet may take on a busy machine.
const patience = 5 * time.Minute

// settle waits until problem returns "". It polls slowly, because these tests wait for minutes.
func (s *site) settle(problem func() string) {
	s.t.Helper()
	for deadline := time.Now().Add(patience); ; time.Sleep(500 * time.Millisecond) { // between attempts
		expired := time.Now().After(deadline)
		text := problem()
		if text == "" {
			return
		}
		if expired {
			s.t.Fatalf("%s\nconvergence: %s\nrequests: %s", text,
				s.user.Get(s.url+"/api/v2/convergence").Body, s.user.Get(s.url+"/api/v2/requests?limit=8").Body)
		}
	}
}

// awaitText is shows for what takes long.
func (s *site) awaitText(path, text string) {
	s.t.Helper()
	s.settle(func() string {
		if body := s.user.Get(s.url + path).Body; !strings.Contains(body, text) {
			return fmt.Sprintf("expected %s in %s, got %s", text, path, body)
		}
		return ""
	})
}

// call uses the API below /api/v2/. A body makes it a POST.
func (s *site) call(path, body string, result any) {
	s.t.Helper()
	if err := s.user.Call(s.url+"/api/v2/"+path, body, result); err != nil {
		s.t.Fatal(err)
	}
}

// run launches a job and waits until it has finished.
func (s *site) run(job string) {
	s.t.Helper()
	var request struct{ ID int64 }
	s.call("jobs/infra/"+job+"/launch", "{}", &request)
	s.awaitText(fmt.Sprint("/api/v2/requests/", request.ID), `"status":"finished"`)
}

// awaitRollout waits until a rollout is in a state.
func (s *site) awaitRollout(path string, want model.PipelineState) {
	s.t.Helper()
	s.settle(func() string {
		var rollout struct{ Status model.PipelineState }
		err := s.user.Call(s.url+path, "", &rollout)
		if err != nil || rollout.Status == model.PipelineRunning || rollout.Status == model.PipelineUndoing {
			return "expected the rollout to end, got " + s.user.Get(s.url+path).Body
		}
		return ""
	})
	s.await(path, want)
}

// webState is what the web hosts of a fleet should be like.
type webState struct {
	hosts          []string
	release, token string
	// serving has what hosts serve other than the release and the token. They must not be in sync.
	serving map[string]string
	// unverified says that the server cannot know the revision of any host, as after a restore.
	unverified bool
}

// onRelease returns the hosts that the released revision should list.
func (w webState) onRelease() []string {
	if w.unverified {
		return nil
	}
	return w.hosts
}

// pending returns the hosts that should show Pending changes.
func (w webState) pending() []string {
	return slices.Collect(maps.Keys(w.serving))
}

// expect waits until the services are in a state, and then until the server says so.
func (f *fleet) expect(want webState) {
	f.t.Helper()
	f.settle(func() string { return f.compareServices(want) })
	f.settle(func() string {
		return cmp.Or(f.compareConvergence(want), f.compareHosts(want), f.compareRevisions(want), f.compareFleetPage(want), f.compareMetrics(want))
	})
	if problem := f.compareServices(want); problem != "" {
		f.t.Fatal(problem)
	}
}

func difference(what string, want, got any) string {
	if fmt.Sprint(want) == fmt.Sprint(got) {
		return ""
	}
	return fmt.Sprintf("expected %s to be %v, got %v", what, want, got)
}

func (f *fleet) compareServices(want webState) string {
	for _, host := range want.hosts {
		content := cmp.Or(want.serving[host], want.release+" "+want.token)
		if problem := difference("the answer of "+host, content, f.fetch(host)); problem != "" {
			return problem
		}
	}
	return difference("the hosts of the balancer", strings.Join(want.hosts, " "), f.fetch(balancer))
}

func (f *fleet) compareConvergence(want webState) string {
	expected := map[string]string{"base " + balancer: "converged", "lb " + balancer: "converged"}
	for _, host := range want.hosts {
		expected["base "+host] = "converged"
		expected["web "+host] = "converged"
		if want.serving[host] != "" {
			expected["web "+host] = "pending"
		}
	}

	var rows struct {
		Items []struct{ Job, Host, Status string }
	}
	f.call("convergence", "", &rows)
	got := map[string]string{}
	for _, row := range rows.Items {
		if row.Status != "departed" {
			got[row.Job+" "+row.Host] = row.Status
		}
	}
	return difference("the convergence", expected, got)
}

func (f *fleet) compareHosts(want webState) string {
	expected := map[string]string{balancer: "in_sync"}
	for _, host := range want.hosts {
		expected[host] = "in_sync"
	}
	for _, host := range want.pending() {
		expected[host] = "pending_changes"
	}

	var list struct {
		Items []struct {
			Name, Status string
			Departed     bool
		}
	}
	f.call("hosts", "", &list)
	got := map[string]string{}
	for _, host := range list.Items {
		if !host.Departed {
			got[host.Name] = host.Status
		}
	}
	return difference("the statuses", expected, got)
}

func (f *fleet) compareRevisions(want webState) string {
	var revisions struct {
		Items []struct {
			Status  string
			Content struct{ Commit string }
			Hosts   []string
		}
	}
	f.call("jobs/infra/web/revisions", "", &revisions)
	got := map[string][]string{}
	for _, r := range revisions.Items {
		if len(r.Hosts) > 0 || r.Status == "released" {
			got[r.Status+" "+f.versions[r.Content.Commit]] = r.Hosts
		}
	}
	return difference("the hosts of the revisions", map[string][]string{"released " + want.release: want.onRelease()}, got)
}

var (
	fleetTile = regexp.MustCompile(`>([A-Za-z ]+)</span> <b class="n">([1-9]\d*)</b>`)
	fleetRow  = regexp.MustCompile(`(?s)<span>infra/(\w+)</span>.*?<span>(\d+ of \d+)<span`)
)

// submatches maps the first group of each match to the second.
func submatches(pattern *regexp.Regexp, text string) map[string]string {
	found := map[string]string{}
	for _, match := range pattern.FindAllStringSubmatch(text, -1) {
		found[match[1]] = match[2]
	}
	return found
}

func (f *fleet) compareFleetPage(want webState) string {
	all, behind := len(want.hosts)+1, len(want.pending())
	tiles := map[string]int{"In sync": all - behind, "Pending changes": behind}
	maps.DeleteFunc(tiles, func(_ string, hosts int) bool { return hosts == 0 })
	rows := map[string]string{
		"base": fmt.Sprintf("%d of %[1]d", all),
		"web":  fmt.Sprintf("%d of %d", len(want.hosts)-behind, len(want.hosts)),
		"lb":   "1 of 1",
	}

	page := f.user.Get(f.url + "/").Body
	return cmp.Or(
		difference("the tiles of Fleet", tiles, submatches(fleetTile, page)),
		difference("the jobs on Fleet", rows, submatches(fleetRow, page)),
	)
}

var fleetMetric = regexp.MustCompile(`(?m)^volant_server_((?:hosts|convergence_hosts|convergence_stops|rejected_revision_hosts)\b\S*) ([1-9]\d*)$`)

func (f *fleet) compareMetrics(want webState) string {
	all, behind := len(want.hosts)+1, len(want.pending())
	expected := map[string]int{
		`hosts{state="ok"}`:                    all - behind,
		`hosts{state="intended"}`:              behind,
		`convergence_hosts{state="converged"}`: 2*all - len(want.serving),
		`convergence_hosts{state="pending"}`:   len(want.serving),
	}
	maps.DeleteFunc(expected, func(_ string, hosts int) bool { return hosts == 0 })

	metrics := f.user.Get(f.url + "/metrics").Body
	got := submatches(fleetMetric, metrics)
	delete(got, `convergence_hosts{state="departed"}`)

	series := []any{want.release, len(want.hosts)}
	if want.unverified {
		series = nil
	}
	released := regexp.MustCompile(`(?m)^volant_server_job_revision_hosts\{commit="(\w+)",job="infra/web".*status="released".* (\d+)$`)
	var onRelease []string
	for prefix, hosts := range submatches(released, metrics) {
		for commit, version := range f.versions {
			if strings.HasPrefix(commit, prefix) {
				onRelease = append(onRelease, version, hosts)
			}
		}
	}
	return cmp.Or(
		difference("the metrics", expected, got),
		difference("the metric of the release", series, onRelease),
	)
}
