package metrics

import (
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"
)

func sample() *Controller {
	c := NewController("1.2.3", 1)
	c.RunStarted(time.Unix(1000, 0))
	c.PlayStarted()
	c.TaskDone("copy", "changed", 3*time.Millisecond)
	for _, p := range []string{"queue", "render", "wire", "host", "barrier"} {
		c.TaskPhase(p, time.Millisecond)
	}
	c.SubTask("stat", "native", "ok", 90*time.Microsecond, 10*time.Microsecond)
	c.ActionDid("copy", 2, 42, 0)
	c.ActionDid("copy", 1, 0, 0)
	c.ActionDid("fetch", 1, 0, 7)
	c.ReadAhead("used", 1)
	c.Connected("call", "ok", time.Millisecond)
	c.RoundTrip(85 * time.Microsecond)
	c.Reconnected()
	c.Links(1)
	c.Slots(2)
	c.Union("sent", 3, 1000)
	c.Union("spared", 100, 50000)
	c.Staged("sent", 42)
	c.Dropped("output")
	c.Changed("exact", 2)
	c.UndoStore(900)
	c.UndoStore(100)
	c.HostUndone("conflict")
	c.Lockout("reverted")
	c.Skew(-time.Second)
	c.HostEnded("h1", map[string]int{"changed": 3})
	c.RunEnded(time.Unix(1002, 0), 2*time.Second, 2, map[string]int{"ok": 3, "failed": 1}, 3)
	return c
}

func TestWriteFile(t *testing.T) {
	path := filepath.Join(t.TempDir(), "volant.prom")
	if err := sample().WriteFile(path, Run{Playbook: "site.yml"}); err != nil {
		t.Fatal(err)
	}
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	// The labels of the run are the same everywhere.
	lines := strings.Split(regexp.MustCompile(`(check="false"|file="volant"|inventory=""|limit=""|playbook="site.yml"|tags=""),?`).ReplaceAllString(string(text), ""), "\n")
	for _, want := range []string{
		`volant_run_exit_code{} 2`,
		`volant_run_success{} 0`,
		`volant_run_start_timestamp_seconds{} 1000`,
		`volant_run_end_timestamp_seconds{} 1002`,
		`volant_run_changed_tasks{} 3`,
		`volant_run_changes{reversal="exact",} 2`,
		`volant_run_undo_store_bytes{} 900`,
		`volant_run_undo_hosts{state="conflict",} 1`,
		`volant_run_lockouts{state="reverted",} 1`,
		`volant_run_hosts{status="failed",} 1`,
		`volant_host_tasks{host="h1",status="changed",} 3`,
		`volant_run_tasks{action="copy",status="changed",} 1`,
		`volant_run_subtasks{module="stat",outcome="ok",path="native",} 1`,
		`volant_subtask_seconds_bucket{path="native",phase="wire",le="0.0001"} 1`,
		`volant_run_union_bytes{what="spared",} 50000`,
		`volant_run_action_subtasks{action="copy",} 2`,
		`volant_run_action_round_trips{action="copy",} 3`,
		`volant_run_action_staged_bytes{action="copy",what="sent",} 42`,
		`volant_run_action_staged_bytes{action="fetch",what="received",} 7`,
		`volant_build_info{protocol="1",version="1.2.3",} 1`,
		`volant_clock_skew_seconds_sum{} 1`,
	} {
		if !slices.Contains(lines, want) {
			t.Errorf("missing %s", want)
		}
	}
	if strings.Contains(string(text), lastSuccess) {
		t.Error("a run that failed is a success")
	}
	left, _ := filepath.Glob(filepath.Join(filepath.Dir(path), ".*"))
	if len(left) > 0 {
		t.Errorf("left behind: %v", left)
	}
}

// served is what a server writes that has something of everything.
func served(t *testing.T) string {
	t.Helper()
	s := NewServer("1.2.3")
	s.Request("page", 200, 3*time.Millisecond)
	s.Request(KindLive, 200, time.Hour)
	s.Received()
	s.SetRunbook("https://volant.example/manual/reference/runbook.html")
	s.Alerts("requested", 1)
	s.Converged(7*time.Second, true)
	var b strings.Builder
	err := s.Write(&b, &ServerState{
		Pipelines: map[string]int{"succeeded": 1, "halted": 1}, JobPipelines: map[JobCount]int{{"infra/site", "succeeded", ""}: 1},
		JobRemediations: map[JobCount]int{{"infra/site", "stopped", ""}: 1},
		JobStages:       map[JobCount]int{{"infra/site", "succeeded", ""}: 2}, JobGates: map[JobCount]int{{"infra/site", "passed", "error rate"}: 2},
		HeldByJob: map[string]int{"infra/site": 1}, Revisions: []Revision{{"infra", "site", "0a1b2c3d4e5f", "", "released", 2, 0}},
		Convergence: Convergence{Hosts: map[string]int{"pending": 4}, NewHostAge: time.Hour, Delay: time.Minute},
		Runs:        map[string]int{"ok": 7}, Hosts: map[string]int{"failing": 2}, IndexDelay: 3 * time.Second, DatabaseBytes: 4096,
		Expires: map[string]time.Time{"certificate": time.Unix(2000, 0)}, ScheduleDelay: 2 * time.Minute, Servers: map[string]int{"up": 1}, Findings: map[string]int{"drifted": 3, "silent": 1, "failing": 2}, Paused: true, Undelivered: 1,
		Jobs:          []JobState{{"infra/site", time.Unix(1000, 0), map[string]int{"ok": 5, "drifted": 1}, "no hosts", true, time.Unix(900, 0), 4}},
		FailureCounts: map[string]int{"push": 1, "fetch": 0}, Failures: []Failure{{"infra", "infra/site", "push"}},
		JobConvergence: map[string]Convergence{"infra/site": {Hosts: map[string]int{"pending": 4}, Stops: 1, NewHostAge: time.Hour, Delay: time.Minute}},
		JobQueues:      map[string]Queue{"infra/site": {Length: 1, Age: time.Minute}},
		Updates:        Updates{Hosts: map[string]int{"security": 2, "unknown": 0}, SecurityAge: time.Hour},
		JobUpdates:     map[string]Updates{"infra/site": {Hosts: map[string]int{"security": 2}, SecurityAge: time.Hour}},
		LastSeen:       map[string]time.Time{"web1": time.Unix(1000, 0), "web2": {}},
	})
	if err != nil {
		t.Fatal(err)
	}
	return b.String()
}

func TestServer(t *testing.T) {
	lines := strings.Split(served(t), "\n")
	for _, want := range []string{
		`volant_server_requests_total{kind="page",status="200"} 1`, `volant_server_request_seconds_bucket{kind="page",le="0.005"} 1`,
		`volant_server_requests_total{kind="live",status="200"} 1`, `volant_server_records_received_total 1`, `volant_server_runs{state="ok"} 7`,
		`volant_server_hosts{state="failing"} 2`, `volant_server_index_delay_seconds 3`, `volant_server_expires_timestamp_seconds{what="certificate"} 2000`,
		`volant_server_job_hosts{job="infra/site",state="ok",volant_job="infra/site"} 5`, `volant_server_host_last_seen_timestamp_seconds{host="web2"} 0`,
		`volant_server_convergence_seconds_bucket{new="true",le="10"} 1`, `volant_server_convergence_seconds_count{new="false"} 0`,
		`volant_server_job_convergence_hosts{job="infra/site",state="pending",volant_job="infra/site"} 4`,
		`volant_server_failures{kind="fetch"} 0`, `volant_server_failure_info{kind="push",project="infra",volant_job="infra/site"} 1`,
		`volant_server_schedule_delay_seconds 120`, `volant_server_finding_hosts{state="drifted"} 3`, `volant_server_paused 1`, `volant_server_notices_undelivered 1`,
		`volant_server_job_last_success_timestamp_seconds{job="infra/site",volant_job="infra/site"} 900`, `volant_server_job_missed_times{job="infra/site",volant_job="infra/site"} 4`,
	} {
		if !slices.Contains(lines, want) {
			t.Errorf("missing %s in\n%s", want, strings.Join(lines, "\n"))
		}
	}
	if slices.ContainsFunc(lines, func(l string) bool { return strings.HasPrefix(l, `volant_server_request_seconds_count{kind="live"}`) }) {
		t.Error("requests that stay open are timed")
	}
}

// TestNilMeasuresNothing: a run without metrics calls every measuring method on a nil Controller.
func TestNilMeasuresNothing(t *testing.T) {
	for method, call := range reflect.ValueOf((*Controller)(nil)).Methods() {
		if method.Name == "Write" || method.Name == "WriteFile" {
			continue // they report and do not measure
		}
		var args []reflect.Value
		for in := range call.Type().Ins() {
			arg := reflect.New(in).Elem()
			if arg.CanInt() {
				arg.SetInt(1) // some methods ignore zero
			}
			args = append(args, arg)
		}
		func() {
			defer func() {
				if p := recover(); p != nil {
					t.Errorf("expected %s to do nothing on a nil Controller, got panic: %v", method.Name, p)
				}
			}()
			call.Call(args)
		}()
	}
}

// TestDocumented holds docs/reference/metrics.md to the names there are.
func TestDocumented(t *testing.T) {
	doc, err := os.ReadFile("../docs/reference/metrics.md")
	if err != nil {
		t.Fatal(err)
	}
	families, err := gather(ended(0, 0, 0).registry, Run{}, "")
	if err != nil {
		t.Fatal(err)
	}
	have := map[string]bool{"volant_bench_median_seconds": true, "volant_bench_ratio": true, "volant_job": true} // the last is a label
	parser := expfmt.NewTextParser(model.LegacyValidation)
	server, err := parser.TextToMetricFamilies(strings.NewReader(served(t)))
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range append(families, slices.Collect(maps.Values(server))...) {
		have[f.GetName()] = true
		if strings.HasPrefix(f.GetName(), "volant_") && !strings.Contains(string(doc), "`"+f.GetName()+"`") {
			t.Errorf("docs/reference/metrics.md does not list %s", f.GetName())
		}
	}
	for _, name := range regexp.MustCompile("`(volant_[a-z_]+)`").FindAllStringSubmatch(string(doc), -1) {
		if !have[name[1]] {
			t.Errorf("docs/reference/metrics.md lists %s, which is not there", name[1])
		}
	}
	for _, x := range slices.Concat(alertRules(t), dashboard(t, "volant-dashboard.json"), dashboard(t, "volant-server-dashboard.json")) {
		for _, name := range regexp.MustCompile(`\bvolant_\w+`).FindAllString(x.expr, -1) {
			if !have[name] && !have[strings.TrimSuffix(name, "_sum")] && !have[strings.TrimSuffix(name, "_bucket")] {
				t.Errorf("%s asks for %s, which is not there", x.name, name)
			}
		}
	}
}

func TestWriteFileReplacesOnlyMetrics(t *testing.T) {
	const playbook = "- hosts: all\n"
	for _, c := range []struct {
		name, content string
		replaced      bool
	}{
		{"site.yml", playbook, false},
		{"dump.sql", strings.Repeat("x", largestFile+1), false},
		{"damaged.prom", playbook, true},
		{"empty", "\n", true},
		{"metrics.txt", "# TYPE up gauge\nup 1\n", true},
	} {
		path := filepath.Join(t.TempDir(), c.name)
		if err := os.WriteFile(path, []byte(c.content), 0o600); err != nil {
			t.Fatal(err)
		}

		err := sample().WriteFile(path, Run{Playbook: "site.yml"})
		content, _ := os.ReadFile(path)
		if replaced := string(content) != c.content; replaced != c.replaced || (err == nil) != c.replaced {
			t.Errorf("%s: got replaced = %t and the error %v, want replaced = %t", c.name, replaced, err, c.replaced)
		}
	}
}
