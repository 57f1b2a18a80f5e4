package server_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/status/revision"
	"volant/controller/server/storage/store"
	"volant/internal/testkit/sample"
)

func TestAPIReads(t *testing.T) {
	s := newAPISite(t)
	run, get := "/runs/"+s.runs[2], func(path string) apiReply { return s.token.call(200, "GET "+path, "") }
	get("/fleet").has(t, "hosts.total", "3", "hosts.drifted", "2", "hosts.unknown", "1", "failures", "[]", "jobs.0.job", `"infra/site"`)
	get(run).has(t, "status", `"failed"`, "job", `"infra/site"`, "check", "true", "host_counts.changed", "2", "previous_run_id", "")
	get("/runs/"+s.runs[1]).has(t, "status", `"succeeded"`, "exit_code", "0", "previous_run_id", `"`+s.runs[0]+`"`)
	get(run+"/tasks?outcome=failed").has(t, "items.0.name", `"Install nginx"`, "items.0.duration_seconds", "1.5", "items.1", "")
	get("/hosts/web1").has(t, "status", `"drifted"`, "groups", `["web"]`, "jobs.0.findings.0.task", `"Install nginx"`)
	get("/hosts/web1/facts").has(t, "kernel", `"6.12"`)
	get("/search?q=nginx").has(t, "packages.0.version", `"1.26"`, "truncated", "[]")
	get("/account").has(t, "name", `"ana"`, "teams", `["ops"]`, "token", `"CI"`)
	get("/jobs/infra/site").has(t, "rules.timeout_seconds", "90", "vars.port", "80", "prompts.0.default", "2", "prompts.0.min", "1", "prompts.2.default", `["a"]`,
		"prompts.3.type", `"secret"`, "env.REGION.value", `"eu"`, "launch.tags", "true", "launch.ref", "false", "schedules.0.spread_seconds", "60", "last_run.status", `"failed"`)
	if text := get("/jobs").text; strings.Contains(text, "hunter2") {
		t.Errorf("want the password masked, got %s", text)
	}
	for _, c := range [][3]string{
		{"/runs?status=changed", "id", s.runs[0]},
		{"/runs?status=failed&host=web1", "host_outcome", "changed"},
		{"/runs?failed=true", "status", "failed"},
		{"/runs?failed=true&status=changed", "id", ""},
		{"/runs?status=would_change", "id", ""},
		{"/runs?check=false", "status", "succeeded changed"},
		{"/hosts", "name", "web1 web2 web10"},
		{"/hosts?sort=-name", "name", "web10 web2 web1"},
		{"/hosts?sort=status", "name", "web10 web1 web2"},
		{"/runs?sort=started", "status", "changed succeeded failed"},
		{"/runs?sort=-status", "status", "failed succeeded changed"},
		{"/runs?drift_check=true", "id", ""},
		{"/jobs?sort=-name", "name", "site adhoc"},
		{"/jobs?q=SITE.yml", "name", "site"},
		{"/hosts?status=unknown", "name", "web10"},
		{"/hosts/web1/packages", "name", "nginx"},
		{"/findings", "status", "drifted unknown unknown"},
		{"/findings?host=web2", "hosts", `["web1","web2"]`},
		{"/groups", "name", "web"},
		{"/changes", "host_count", "3"},
		{"/jobs?project=infra", "name", "adhoc site"},
		{"/jobs?project=other", "name", ""},
		{"/teams", "users", `["ana","ben"]`},
		{run + "/hosts?outcome=changed", "name", "web1 web2"},
		{run + "/results?outcome=failed", "message", "no space"},
		{run + "/hosts/web10/results?outcome=failed", "task", "Install nginx"},
		{"/runs/" + s.runs[1] + "/tasks/" + get(run+"/results").at("items.0.task_number") + "/results", "outcome", "ok"},
		{run + "/compare/" + s.runs[1], "other_outcome", "ok ok"},
	} {
		if r := get(c[0]); r.all(c[1]) != c[2] {
			t.Errorf("%s: want the %s %q, got %s", c[0], c[1], c[2], r.text)
		}
	}
	if text := get(run + "/events").text; !strings.Contains(text, "event: finished") {
		t.Errorf("want the event finished, got %s", text)
	}
	for _, path := range []string{"/runs/x", "/runs/x/events", "/runs/x/output", run + "/tasks/9/results", run + "/hosts/x/results", "/hosts/x", "/hosts/x/watches", "/jobs/infra/x", "/projects/x", "/requests/9", "/users/x", "/x"} {
		s.token.call(404, "GET "+path, "")
	}
	if allow := s.token.call(405, "POST /runs", "").header.Get("Allow"); allow != "GET, HEAD" {
		t.Errorf("want the methods GET, HEAD, got %q", allow)
	}
}

// TestAPIConventions calls every reading operation of the OpenAPI document.
func TestAPIConventions(t *testing.T) {
	s := newAPISite(t)
	finding := s.ana.call(200, "GET /findings", "").at("items.0.id")
	for route, body := range map[string]string{"/findings/" + finding + "/acknowledge": "{}", "/enrollments": `{"max_hosts": 1, "days": 1}`, "/invitations": `{"user": "ben"}`} {
		s.ana.call(200, "GET "+s.ana.call(201, "POST "+route, body).header.Get("Location"), "")
	}
	s.ana.call(202, "POST /jobs/infra/site/launch", "{}")
	s.ana.call(202, "POST /projects/infra/adhoc", `{"pattern": "web", "args": "uptime"}`)
	db := openDatabase(t, s.options)
	for _, job := range []string{"site", "other"} {
		check(t, sample.AddPipeline(t.Context(), db, sample.Rollout("infra", job, 2, 1, 1), model.RunSpec{Requester: model.Requester{Kind: model.ByUser, Name: "ben"}}))
	}
	s.ana.call(200, "GET /pipelines/3", "").has(t, "status", `"halted"`, "stage", "1", "stages.0.gates.0.verdict", `"failed"`, "stages.0.gates.0.chart", "")
	s.ana.call(200, "GET /pipelines/3?charts=true", "").has(t, "stages.0.gates.0.chart.0.wave", "0.001")
	for _, body := range []string{`{"stage": -1}`, `{"stage": "1"}`, `{"parent": 1}`, `[]`, `{"reason": "` + strings.Repeat("x", 1001) + `"}`} {
		s.ana.call(422, "POST /pipelines/3/cancel", body)
	}
	for route, status := range map[string]int{"0/cancel": 404, "-3/cancel": 404, "1/cancel": 404, "x/cancel": 422, "99999999999999999999/cancel": 422, "3/approve": 409, "3/pause": 409} {
		s.ana.call(status, "POST /pipelines/"+route, "{}")
	}
	s.ana.call(409, "POST /pipelines/3/cancel", `{"stage": 2}`)
	s.ana.call(204, "POST /pipelines/3/cancel", `{"stage": 1}`)
	s.ana.call(200, "GET /requests/3", "").has(t, "status", `"canceled"`, "pipeline_status", `"canceled"`)
	var doc struct {
		Paths map[string]struct {
			Get *struct{ Parameters []struct{ Name string } }
		}
	}
	document := s.ana.call(200, "GET /openapi.json", "").text
	if err := json.Unmarshal([]byte(document), &doc); err != nil || len(doc.Paths) < 50 {
		t.Fatalf("want an OpenAPI document, got %v and %d paths", err, len(doc.Paths))
	}
	names := strings.NewReplacer("{run}", s.runs[2], "{other}", s.runs[0], "{host}", "web1", "{number}", "1", "{project}", "infra", "{job}", "site", "/search", "/search?q=web")
	unconventional := regexp.MustCompile(`"[a-z_]+":null|"([a-z]+[A-Z-]|[A-Z][a-z]|ID)[a-zA-Z]*":|0001-01-01`)
	for path, item := range doc.Paths {
		if item.Get == nil || regexp.MustCompile(`/(events|record|output|markdown|scan|requests/\{id\}/plan|enrolled-hosts/\{id\})$`).MatchString(path) {
			continue // not JSON, or it needs a program
		}
		path = names.Replace(path)
		if list, _, ok := strings.Cut(path, "/{id}"); ok {
			first := s.ana.call(200, "GET "+list, "")
			id := first.at("items.0.id")
			if id == "" {
				id = first.at("items.0.name")
			}
			path = strings.Replace(path, "{id}", id, 1)
		}
		whole := s.ana.call(200, "GET "+path, "")
		if bad := unconventional.FindString(strings.Replace(whole.text, `"next_cursor":null`, "", 1)); bad != "" {
			t.Errorf("%s: want no %s in %s", path, bad, whole.text)
		}
		s.ana.call(422, "GET "+strings.TrimSuffix(path, "?q=web")+"?most=1", "")
		if paged := strings.Contains(fmt.Sprint(item.Get.Parameters), "{cursor}"); paged != (whole.raw("items") != "") || whole.text[0] == '[' {
			t.Errorf("%s: want every list paged, got %s", path, whole.text)
		} else if paged && !strings.Contains(path, "/servers") && !strings.Contains(path, "/sessions") && !strings.Contains(path, "/tokens") { // their times move
			s.ana.call(400, "GET "+path+"?cursor=!", "")
			var items []string
			for cursor := ""; cursor != "&cursor=null"; {
				page := s.ana.call(200, "GET "+path+"?limit=1"+cursor, "").has(t, "items.1", "")
				items, cursor = append(items, page.raw("items.0")), "&cursor="+page.at("next_cursor")
			}
			if got := "[" + strings.Join(items, ",") + "]"; got != whole.raw("items") {
				t.Errorf("%s: want pages that add up to %s, got %s", path, whole.raw("items"), got)
			}
		}
	}
}

func TestAPIRefusesInputThatCouldMeanAll(t *testing.T) {
	s := newAPISite(t)
	finding := "/findings/" + s.ana.call(200, "GET /findings", "").at("items.0.id")
	for _, body := range []string{
		`{"hosts": []}`, `{"hosts": null}`, `{"hosts": [""]}`, `{"hosts": [null]}`, `{"limit": ""}`, `{"limit": " , "}`, `{"limit": null}`, `{"limit": "web1", "LIMIT": ""}`,
		`{"tags": []}`, `{"tags": null}`, `{"check": "true"}`, `{"check": null}`, `{"host": "web1"}`, `{"ref": "main"}`, `null`, `[]`,
		`{"answers": {"replicas": 0}}`, `{"answers": {"replicas": [1]}}`, `{"answers": {"other": 1}}`,
	} {
		s.token.call(422, "POST /jobs/infra/site/launch", body)
	}
	for _, route := range []string{"POST /projects/infra/adhoc", "POST /runs/" + s.runs[0] + "/rerun", "POST " + finding + "/remediate", "POST " + finding + "/acknowledge"} {
		for _, hosts := range []string{"[]", "null"} {
			if text := s.token.call(422, route, `{"hosts": `+hosts+`}`).text; !strings.Contains(text, "hosts") {
				t.Errorf("%s: want an error about hosts, got %s", route, text)
			}
		}
	}
	if text := s.token.call(422, "POST /jobs/infra/site/rollback", `{"to": ""}`).text; !strings.Contains(text, "body.to") {
		t.Errorf("expected an error about the empty revision, got %s", text)
	}
	s.token.call(422, "POST /jobs/infra/site/launch?check=true", "{}")
	s.token.call(400, "POST /jobs/infra/site/launch", "")
	s.token.call(422, "DELETE /pause", `{"reason": "x"}`)
	for _, query := range []string{"limit=", "limit=0", "limit=501", "job=", "job=a&job=b", "status=ok"} {
		s.token.call(422, "GET /runs?"+query, "")
	}
	s.token.call(400, "GET /runs?job=%zz", "")
	s.token.call(200, "GET /requests", "").has(t, "items", "[]")
}

func TestAPIRequests(t *testing.T) {
	s := newAPISite(t)
	ben, _ := s.accept(s.ana.call(201, "POST /invitations", `{"user": "ben", "role": "operator"}`).at("url"))
	ben.call(403, "PUT /pause", `{"reason": "upgrade"}`)
	s.token.call(204, "PUT /pause", `{"reason": "upgrade"}`)
	ben.call(200, "GET /pause", "").has(t, "paused", "true", "paused_by", `"ana"`)

	launched := s.token.call(202, "POST /jobs/infra/site/launch", `{"limit": "web", "tags": ["a"], "answers": {"replicas": 9007199254740993, "reboot": true, "zones": ["a", "b"], "pin": "4711"}}`)
	launched.has(t, "status", `"awaiting_approval"`, "answers.replicas", "9007199254740993", "answers.reboot", "true", "answers.zones", `["a","b"]`, "options.tags", `["a"]`, "may_approve", "false")
	request, digest := launched.header.Get("Location"), `{"digest": "`+launched.at("digest")+`"}`
	if launched.at("review.expires_at") == "" {
		t.Errorf("want a review with an expiry, got %s", launched.text)
	}
	if strings.Contains(launched.text, `"4711"`) {
		t.Errorf("want the secret masked, got %s", launched.text)
	}
	s.token.call(403, "POST "+request+"/approve", digest)
	ben.call(409, "POST "+request+"/approve", `{"digest": "`+strings.Repeat("0", 64)+`"}`)
	ben.call(200, "GET /queue", "").has(t, "items.0.may_approve", "true")
	ben.call(204, "POST "+request+"/approve", digest)
	ben.call(200, "GET "+request, "").has(t, "status", `"queued"`, "approved_by", `"ben"`)
	ben.call(409, "POST "+request+"/reject", "")
	ben.call(204, "POST "+request+"/cancel", "")
	ben.call(409, "POST "+request+"/cancel", "")

	finding := "/findings/" + ben.call(200, "GET /findings?status=drifted", "").at("items.0.id")
	db := s.database()
	judge := func(verdict revision.Status) {
		q, err := db.Request(t.Context(), 1)
		err = errors.Join(err, db.Update(t.Context(), func(tx *store.Tx) error {
			events := []revision.Event{{Request: 1, Revision: "0123456789ab", Content: q.Content, Verdict: verdict}}
			return tx.SaveRevisionJournal(t.Context(), "infra", "site", revision.Journal{Final: 2, Events: events})
		}))
		if err != nil {
			t.Fatal(err)
		}
	}
	judge(revision.Rejected)
	ben.call(200, "GET "+finding, "").has(t, "remediable", "true", "rejected_by_request_id", "1", "remedies.0.hosts", `["web1","web2"]`)
	s.token.call(409, "POST "+finding+"/remediate", "{}")
	judge(revision.Released)
	s.token.call(409, "POST "+finding+"/remediate", "{}") // no request of this server has applied the job
	remediation := s.token.call(202, "POST /jobs/infra/site/launch", `{"hosts": ["web1", "web2"]}`)
	ben.call(200, "GET "+remediation.header.Get("Location"), "").has(t, "review.preview.missing", `"no_check"`)
	ben.call(204, "POST "+remediation.header.Get("Location")+"/reject", `{"reason": "not today"}`)
	for status, want := range map[string]string{"rejected": remediation.at("id"), "canceled": launched.at("id"), "queued": ""} {
		if got := ben.call(200, "GET /requests?limit=1&job=infra/site&status="+status, "").has(t, "next_cursor", "null").all("id"); got != want {
			t.Errorf("%s requests: want %q, got %q", status, want, got)
		}
	}
	s.token.call(202, "POST "+finding+"/remediate", `{"check": true}`).has(t, "options.hosts", `["web1","web2"]`)

	until := `"expires_at": "` + time.Now().Add(time.Hour).Format(time.RFC3339) + `"}`
	ben.call(422, "POST "+finding+"/silence", `{"reason": "known", "hosts": ["web10"], `+until)
	mark := ben.call(201, "POST "+finding+"/silence", `{"reason": "known", "hosts": ["web2"], `+until).header.Get("Location")
	ben.call(200, "GET /findings?silenced=true", "").has(t, "items.0.hosts", `["web2"]`, "items.0.mark.type", `"silence"`)
	ben.call(204, "DELETE "+mark, "")
	ben.call(404, "DELETE "+mark, "")
	schedule := "POST /jobs/infra/site/schedules/" + ben.call(200, "GET /jobs/infra/site", "").at("schedules.0.id")
	ben.call(204, schedule+"/pause", `{"reason": "freeze"}`)
	ben.call(200, "GET /jobs/infra/site", "").has(t, "schedules.0.paused_by", `"ben"`, "schedules.0.upcoming", "[]", "next_run_at", "")
	ben.call(204, schedule+"/resume", "")
	ben.call(404, schedule+"x/resume", "")
	ben.call(409, "POST /projects/infra/sync", "")
	ben.call(409, "POST /runs/"+s.runs[0]+"/cancel", "")
	ben.call(403, "DELETE /runs/"+s.runs[0], "")
	s.token.call(204, "DELETE /runs/"+s.runs[0], "")
	s.token.call(204, "DELETE /pause", "")
	s.token.call(200, "POST /servers/"+ben.call(200, "GET /servers", "").at("items.0.id")+"/drain", "").has(t, "status", `"drained"`)
	s.token.call(404, "POST /notification-targets/x/test", "")
}

func TestAPITokenGrantsNoAccess(t *testing.T) {
	s := newAPISite(t)
	s.token.call(403, "POST /invitations", `{"user": "ben", "role": "viewer"}`)
	s.token.call(409, "POST /invitations", `{"user": "ana"}`)
	invitation := s.token.call(201, "POST /invitations", `{"user": "ben"}`)
	if expires, err := time.Parse(time.RFC3339, invitation.at("expires_at")); err != nil || time.Until(expires) > 4*24*time.Hour {
		t.Errorf("want a link that expires with the token, got %s", invitation.text)
	}
	ben, page := s.accept(invitation.at("url"))
	if !strings.Contains(page, "no role yet") {
		t.Errorf("want a page that explains the missing role, got %s", page)
	}
	ben.call(401, "GET /account", "")
	for route, body := range map[string]string{
		"PATCH /users/ben": `{"role": "viewer"}`, "POST /users/ben/password-reset": "", "POST /users/ben/restore": "", "POST /users/ben/confirm": "",
		"POST /account/tokens": `{"name": "x", "scope": "read"}`, "PUT /account/password": `{"current_password": "three blue kettles", "new_password": "five red kettles"}`,
	} {
		s.token.call(403, route, body)
	}
	s.ana.call(409, "PATCH /users/ana", `{"role": "viewer"}`)
	s.ana.call(200, "PATCH /users/ben", `{"role": "viewer", "reason": "new"}`).has(t, "role", `"viewer"`)
	ben, _ = s.accept(s.ana.call(201, "POST /users/ben/password-reset", "").at("url"))
	for _, path := range []string{"/users", "/tokens", "/invitations", "/teams", "/controller-keys", "/enrollments", "/enrolled-hosts", "/audit-log", "/configuration", "/notification-targets"} {
		ben.call(403, "GET "+path, "")
	}
	ben.call(404, "DELETE /account/tokens/1", "")
	ben.call(422, "DELETE /account/current-token", "")
	ben.call(204, "DELETE "+ben.call(201, "POST /account/tokens", `{"name": "x", "scope": "read"}`).header.Get("Location"), "")
	ben.call(204, "PUT /account/password", `{"current_password": "four green kettles", "new_password": "five red kettles"}`)
	s.token.call(204, "POST /users/ben/remove", "")
	ben.call(401, "GET /account", "")
	s.token.call(409, "POST /invitations", `{"user": "ben"}`)
	s.token.call(200, "GET /audit-log?q=without+a+role", "").has(t, "items.0.token", `"CI"`, "items.0.target", `"ben"`)
	s.token.call(204, "DELETE /tokens/1", "")
	s.token.call(401, "GET /account", "")
}

func TestAPIRequestsAdhocCommandWithLimit(t *testing.T) {
	s := newAPISite(t)
	s.token.call(422, "POST /projects/infra/adhoc", `{"pattern": "all", "module": "ping", "limit": " , "}`)
	created := s.token.call(202, "POST /projects/infra/adhoc", `{"pattern": "all", "module": "ping", "limit": "web1", "refuse_warnings": true}`)
	created.has(t, "options.limit", `"web1"`, "options.command.pattern", `"all"`)
}
