package server_test

import (
	"fmt"
	"io"
	"net/http"
	"net/http/cookiejar"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"volant/controller/server/setup/settings"
	"volant/internal/testkit/testwait"
)

const teamsYML = `
groups: {devs: [dev], leads: [lead, olga]}
teams: {ops: {users: [%s]}}
projects:
  open: {path: project, trusted: true}
  vault: {path: project, access: {}}
  shop:
    path: project
    trusted: true
    access: {run: ops, adhoc: ops, approve: leads, jobs: {staging: {run: devs}, gone: {view: devs}}}
`

// TestTeamRights follows a request through users with different rights, and a reload.
func TestTeamRights(t *testing.T) {
	o := options(t)
	write := func(name, text string) {
		path := filepath.Join(o.Dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil || os.WriteFile(path, []byte(text), 0o600) != nil {
			t.Fatalf("cannot write %s", path)
		}
	}
	withOps := func(user string) *settings.Settings {
		write(settings.Name, "listen: 127.0.0.1:0"+fmt.Sprintf(teamsYML, user))
		set, err := settings.Read(o.Dir)
		if err != nil {
			t.Fatal(err)
		}
		return set
	}
	write("project/site.yml", "- hosts: all\n")
	write("project/volant.yml", "adhoc:\njobs: {staging: {playbook: site.yml}, production: {playbook: site.yml, approve: leads}}")
	o.Settings, o.Program = withOps("otto"), "/bin/false"
	address, server := started(t, o)
	users, tokens := map[string]*http.Client{"ana": administrator(t, address, server)}, map[string]string{}
	// want sends a request as a user or token. Texts that start with ! must not be in the answer.
	want := func(who, route, body string, status int, texts ...string) string {
		t.Helper()
		method, path, _ := strings.Cut(route, " ")
		r, _ := http.NewRequestWithContext(t.Context(), method, address+path, strings.NewReader(body)) // the URL is valid
		r.Header.Set("Content-Type", formType)
		if strings.HasPrefix(body, "{") {
			r.Header.Set("Content-Type", "application/json")
		}
		client := users[who]
		if client == nil {
			client = http.DefaultClient
			r.Header.Set("Authorization", "Bearer "+tokens[who])
		}
		answer, err := client.Do(r)
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = answer.Body.Close() }()
		text, err := io.ReadAll(answer.Body)
		if err != nil || answer.StatusCode != status {
			t.Errorf("%s, %s: status %d (%v), want %d: %.2000s", who, route, answer.StatusCode, err, status, text)
		}
		for _, part := range texts {
			if part, absent := strings.CutPrefix(part, "!"); strings.Contains(string(text), part) == absent {
				t.Errorf("%s, %s: contains %q = %v, want %v", who, route, part, absent, !absent)
			}
		}
		return string(text)
	}
	for name, role := range map[string]string{"dev": "member", "otto": "member", "lead": "viewer", "oscar": "operator"} {
		link := regexp.MustCompile(`/invite/\w+`).FindString(want("ana", "POST /access/invitations", "name="+name+"&role="+role, 201))
		jar, _ := cookiejar.New(nil) // it never fails
		users[name] = &http.Client{Jar: jar}
		want(name, "POST "+link, "password=three+blue+kettles&again=three+blue+kettles", 200)
	}
	for _, scope := range []string{"read", "admin"} {
		tokens[scope] = regexp.MustCompile(`volant_[A-Z2-7]{33}`).FindString(want("otto", "POST /account/tokens", "days=7&name="+scope+"&scope="+scope, 201))
	}

	// In the API, every job has a field named vault.
	for list, noVault := range map[string]string{"GET /jobs": "!vault", "GET /ask": "!vault", "GET /api/v2/jobs": `!:"vault`} {
		want("dev", list, "", 200, "staging", "!production", noVault, "!open/", `!"open"`, "!/servers")
		want("oscar", list, "", 200, "open", "!shop", noVault)
	}
	want("ana", "GET /jobs", "", 200, "does not isolate the project shop", "gone&#34;, which does not exist")
	want("ana", "GET /access", "", 200, "<option selected>viewer")
	want("ana", "GET /access/teams", "", 200, "shop/staging: view, run")
	want("dev", "GET /account", "", 200, "Teams: devs", "staging", "!vault")
	want("lead", "GET /jobs/shop/production", "", 200, `!id="launch"`)
	want("otto", "GET /jobs/shop/production", "", 200, `id="launch"`, "approve the run: lead.")
	want("ana", "POST /pause", "hold=yes&reason=test", 200)

	const production, command = "POST /api/v2/jobs/shop/production/launch", `{"pattern": "all", "module": "ping"}`
	for who, status := range map[string]int{"dev": 404, "oscar": 404, "lead": 403, "read": 403} {
		want(who, production, "{}", status)
		want(who, "POST /jobs/shop/production", "what=check", status)
		want(who, "POST /api/v2/projects/shop/adhoc", command, status)
		want(who, "POST /api/v2/jobs/shop/production/convergence/resume", "{}", status)
		want(who, "POST /jobs/shop/production/convergence/resume", "", status)
	}
	for who, status := range map[string]int{"dev": 404, "read": 403, "otto": 403, "lead": 409} {
		want(who, "POST /api/v2/jobs/shop/production/release/confirm", "{}", status)
	}
	want("dev", "GET /jobs/shop/production", "", 404, "There is no job shop/production.")
	digest := "{" + regexp.MustCompile(`"digest":"[^"]+"`).FindString(want("admin", production, "{}", 202, "Approval is required", ": lead.")) + "}"
	want("admin", "POST /api/v2/projects/shop/adhoc", command, 202)
	want("otto", "POST /api/v2/requests/2/cancel", "", 204)
	for who, status := range map[string]int{"dev": 404, "oscar": 404, "otto": 403} {
		want(who, "POST /api/v2/requests/1/approve", digest, status)
		want(who, "POST /api/v2/requests/1/reject", "{}", status)
	}
	want("oscar", "POST /api/v2/requests/1/cancel", "", 404)
	want("lead", "POST /api/v2/requests/1/cancel", "", 403)
	want("lead", "POST /api/v2/requests/1/approve", digest, 204)
	want("otto", "POST /pause", "", 403)
	if t.Failed() {
		return
	}

	o.Settings.Replace(withOps("nobody"))
	want("admin", "GET /api/v2/requests/1", "", 404)
	want("ana", "POST /pause", "", 200)
	testwait.Poll(testwait.Timeout, func() bool {
		return strings.Contains(want("ana", "GET /api/v2/requests/1", "", 200), `"status":"error"`)
	})
	want("ana", "GET /api/v2/requests/1", "", 200, "not_admitted", "which otto does not have")
}
