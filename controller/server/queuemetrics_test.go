package server_test

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"volant/controller/server"
	"volant/controller/server/setup/settings"
	"volant/internal/testkit/storetest"
	"volant/internal/testkit/testwait"
)

const queueJobs = `jobs:
  plain: {playbook: site.yml}
  guarded: {playbook: site.yml, approve: leads}
  staged: {steps: [{approve: leads}, plain]}
`

const queueSettings = `listen: 127.0.0.1:0
groups: {leads: [ana], staff: [ben]}
projects:
  shop: {path: %[1]s, trusted: true, access: {run: [staff], approve: [leads]}}
  vault: {path: %[1]s, access: {run: [leads]}}
`

// expectGauges checks series, without the prefix volant_server_. Ages may be up to two minutes higher.
func expectGauges(t *testing.T, text string, want map[string]float64) {
	t.Helper()
	for series, value := range want {
		m := regexp.MustCompile(`(?m)^volant_server_` + regexp.QuoteMeta(series) + ` (.*)$`).FindStringSubmatch(text)
		if m == nil {
			t.Fatalf("expected %s in\n%s", series, text)
		}
		highest := value
		if strings.Contains(series, "_seconds") {
			highest += 120
		}
		got, err := strconv.ParseFloat(m[1], 64)
		if err != nil || got < value || got > highest {
			t.Errorf("%s: expected %v, got %s", series, value, m[1])
		}
	}
}

func TestQueueMetricsAgreeOnTwoServersAndFollowAccess(t *testing.T) {
	t.Parallel()
	project, database, key := t.TempDir(), storetest.MigratedURL(t), filepath.Join(t.TempDir(), "seal.key")
	check(t, errors.Join(os.WriteFile(project+"/site.yml", []byte("[]\n"), 0o600), os.WriteFile(project+"/volant.yml", []byte(queueJobs), 0o600)))
	var addresses [2]string
	var last *server.Server
	for i := range addresses {
		o := options(t)
		check(t, os.WriteFile(filepath.Join(o.Dir, settings.Name), fmt.Appendf(nil, queueSettings, project), 0o600))
		var err error
		o.Settings, err = settings.Read(o.Dir)
		check(t, err)
		o.Program, o.Settings.Database, o.Settings.SealKey = "/bin/false", database, key
		addresses[i], last = started(t, o)
	}
	ana := &teamSite{routeSite: &routeSite{t: t, address: addresses[0], session: administrator(t, addresses[0], last)}}
	ben, db := ana.invite("ben", "member"), storetest.Connect(t, database)
	request := func(user *routeSite, job string) {
		testwait.Until(t, "a request of "+job, func() bool {
			status, _ := user.send("POST /api/v2/jobs/"+job+"/launch", "{}", "Content-Type", "application/json")
			return status == http.StatusAccepted
		})
	}

	request(ben, "shop/staged")
	testwait.Until(t, "the approval step", func() bool {
		return storetest.Value[int](t, db, "SELECT count(*) FROM pipelines WHERE state = 'awaiting_approval'") == 1
	})
	servers, err := db.Servers(t.Context())
	check(t, err)
	for _, s := range servers {
		ana.want(http.StatusOK, "POST /api/v2/servers/"+s.ID+"/drain", "")
	}
	request(ben, "shop/guarded")
	request(ben, "shop/guarded")
	request(ana.routeSite, "vault/plain")
	storetest.Exec(t, db, "UPDATE requests SET asked = asked - $1, awaiting_since = awaiting_since - $1 WHERE job = 'guarded'", (5 * time.Hour).Milliseconds())
	storetest.Exec(t, db, "UPDATE requests SET asked = asked - $1 WHERE project = 'vault'", time.Hour.Milliseconds())
	digest := regexp.MustCompile(`"digest":"\w+"`).FindString(ana.want(http.StatusOK, "GET /api/v2/requests/2", ""))
	ana.want(http.StatusNoContent, "POST /api/v2/requests/2/approve", "{"+digest+"}")

	of := func(job string) string { return fmt.Sprintf("{job=%[1]q,volant_job=%[1]q}", job) }
	totals := map[string]float64{
		"queue_length": 2, "queue_oldest_age_seconds": 3600, "queue_delay_seconds": 3600, "pending_approvals": 2, "pending_approval_oldest_age_seconds": 5 * 3600,
	}
	shop := map[string]float64{
		"job_queue_length" + of("shop/guarded"):                        1,
		"job_queue_oldest_age_seconds" + of("shop/guarded"):            0, // since its approval
		"job_pending_approvals" + of("shop/guarded"):                   1,
		"job_pending_approval_oldest_age_seconds" + of("shop/guarded"): 5 * 3600,
		"job_queue_length" + of("shop/staged"):                         0,
		"job_pending_approvals" + of("shop/staged"):                    1,
		"job_pending_approval_oldest_age_seconds" + of("shop/staged"):  0,
	}
	token := ana.newToken("name=Prometheus&scope=metrics")
	for _, address := range addresses {
		site := &routeSite{t: t, address: address, session: ana.session}
		all, members, anonymous := site.scrape(token), site.scrape(ben.token), site.scrape("")
		for _, text := range []string{all, members, anonymous} {
			expectGauges(t, text, totals)
		}
		expectGauges(t, all, shop)
		expectGauges(t, members, shop)
		expectGauges(t, all, map[string]float64{"job_queue_length" + of("vault/plain"): 1, "job_queue_delay_seconds" + of("vault/plain"): 3600})
		if strings.Contains(members+anonymous, "vault") || strings.Contains(anonymous, "shop") {
			t.Errorf("expected only the names that the caller may view:\n%s\n%s", members, anonymous)
		}
	}

	ana.send("POST /pause", "hold=1&reason=upgrade", "Content-Type", formType)
	expectGauges(t, ana.scrape(token), map[string]float64{"job_queue_oldest_age_seconds" + of("vault/plain"): 3600, "job_queue_delay_seconds" + of("vault/plain"): 0})
}
