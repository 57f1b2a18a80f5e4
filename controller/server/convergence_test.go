package server_test

import (
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/setup/settings"
	"volant/controller/server/storage/store"
	"volant/internal/testkit/testwait"
)

func TestConvergenceInTheAPIAndInMetrics(t *testing.T) {
	s := newAPISite(t, func(set *settings.Settings) {
		set.Projects["other"] = settings.Project{Path: t.TempDir(), User: "no-such-user"}
	})
	db, now := s.database(), time.Now()
	save := func(project, job string, rows ...model.Convergence) {
		check(t, db.Update(t.Context(), func(tx *store.Tx) (err error) {
			for _, c := range rows {
				c.Project, c.Job = project, job
				err = errors.Join(err, tx.SaveConvergence(t.Context(), c))
			}
			return err
		}))
	}
	save("other", "web", // the server cannot run this project, so it leaves its states alone
		model.Convergence{State: model.ConvergenceStopped, Why: "Too many."},
		model.Convergence{Host: "laptop", State: model.ConvergencePending, New: true, Why: "The host is offline.", Arrived: now.Add(-2 * time.Hour)},
		model.Convergence{Host: "slow", State: model.ConvergenceRunning, Since: now.Add(-time.Hour), Request: 7},
		model.Convergence{Host: "broken", State: model.ConvergenceFailed, Since: now.Add(-5 * time.Hour)},
		model.Convergence{Host: "web1", State: model.ConvergenceDone, New: true, Arrived: now.Add(-9 * time.Hour)},
	)
	const job = "\n  auto: {playbook: site.yml, inventory: hosts, converge: {skip_tags: [migrate]}}\n"
	check(t, os.WriteFile(filepath.Join(s.options.Settings.Projects["infra"].Path, "volant.yml"), []byte(apiJobs+job), 0o600))
	testwait.Until(t, "the new job", func() bool { return strings.Contains(s.token.call(200, "GET /jobs", "").text, `"auto"`) })
	s.token.call(200, "GET /jobs/infra/auto", "").has(t, "converge", `{"skip_tags":["migrate"],"max_failures":5,"run_once":false}`)
	s.token.call(200, "GET /jobs/infra/site", "").has(t, "converge", "")

	const resume = "POST /jobs/infra/auto/convergence/resume"
	s.token.call(409, resume, "")
	save("infra", "auto", model.Convergence{State: model.ConvergenceStopped})
	s.token.call(204, resume, `{"reason": "fixed"}`)

	for query, want := range map[string]string{
		"": "stopped failed pending running converged", "?status=failed": "failed", "?host=laptop&job=other/web": "pending", "?project=infra": "", "?job=site": "",
	} {
		if got := s.token.call(200, "GET /convergence"+query, "").all("status"); got != want {
			t.Errorf("%q: expected %q, got %q", query, want, got)
		}
	}
	s.token.call(422, "GET /convergence?status=late", "")
	next := s.token.call(200, "GET /convergence?limit=2", "").at("next_cursor")
	s.token.call(200, "GET /convergence?limit=1&cursor="+next, "").has(t, "items.0.host", `"laptop"`, "items.0.reason", `"The host is offline."`, "items.0.new", "true")
	s.token.call(200, "GET /hosts/laptop", "").has(t, "status", `"new"`, "jobs", "[]")
	testwait.Until(t, "the hosts without a run in the fleet", func() bool {
		return s.token.call(200, "GET /hosts", "").all("status") == "failed new pending_changes drifted drifted unknown"
	})

	named := s.read(s.ana.client.Get(s.address + "/metrics"))
	anonymous := s.read(http.Get(s.address + "/metrics"))
	if strings.Contains(anonymous, "other/web") {
		t.Errorf("expected no job in anonymous metrics:\n%s", anonymous)
	}
	const labels = `{job="other/web",volant_job="other/web"}`
	for series, want := range map[string]float64{
		`volant_server_hosts{state="new"}`:                1,
		`volant_server_convergence_hosts{state="failed"}`: 1,
		"volant_server_convergence_stops":                 1,
		"volant_server_convergence_delay_seconds":         3600,
		"volant_server_convergence_new_host_age_seconds":  7200,

		"volant_server_job_convergence_stops" + labels:         1,
		"volant_server_job_convergence_delay_seconds" + labels: 3600,
	} {
		m := regexp.MustCompile(`(?m)^` + regexp.QuoteMeta(series) + ` (.*)$`).FindStringSubmatch(named)
		if m == nil {
			t.Fatalf("expected %s in\n%s", series, named)
		}
		if got, err := strconv.ParseFloat(m[1], 64); err != nil || got < want*0.99 || got > want*1.1 {
			t.Errorf("%s: expected about %v, got %s", series, want, m[1])
		}
	}
}
