package jobruns_test

import (
	"encoding/json"
	"net/url"
	"strings"
	"testing"

	"volant/e2e/harness"
)

func expectTexts(t *testing.T, what, body string, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if !strings.Contains(body, text) {
			t.Errorf("expected %s to have %q:\n%s", what, text, body)
		}
	}
	if strings.Contains(body, "wardrobe") {
		t.Errorf("expected %s not to have the secret:\n%s", what, body)
	}
}

// TestRequestOptions follows hosts, prompt values and check mode from the API to the run and its rerun.
func TestRequestOptions(t *testing.T) {
	f := newFixture(t)
	f.write(map[string]string{
		"hosts":      fleetFiles["hosts"],
		"quick.yml":  "- {hosts: all, gather_facts: false, tasks: [{debug: {msg: 'limit {{ ansible_limit }}'}}]}\n",
		"volant.yml": "jobs:\n  quick: {playbook: quick.yml, inventory: hosts, prompts: {version: {}, zone: {default: north}, pin: {type: secret}}}\n",
	})
	call := func(path, body string) string {
		_, text := f.api("ana", "/api/v2"+path, json.RawMessage(body))
		return text
	}
	expectTexts(t, "an empty list", call("/jobs/infra/quick/launch", `{"hosts": []}`), `"status":422`)
	expectTexts(t, "an unknown job", call("/jobs/infra/gone/launch", `{}`), `"status":404`)
	expectTexts(t, "an unknown request", call("/requests/9/cancel", `{}`), `"status":404`)

	const values = `"answers":{"pin":"********","version":"1.2","zone":"north"}`
	expectTexts(t, "the request", call("/jobs/infra/quick/launch", `{"hosts": ["all", "web", "db1"], "check": true, "answers": {"version": "1.2", "pin": "wardrobe"}}`), values)
	run := f.until("/requests/1", "1 host ok")
	for path, texts := range map[string][]string{
		"/runs/" + run:           {"<code>version</code>: 1.2", "<code>zone</code>: north"},
		"/runs/" + run + "/text": {"ok: [db1]", "limit all,db1,web\""},
		"/api/v2/runs/" + run:    {values, `"host_counts":{"ok":1,`},
		"/access/log":            {"version=&#34;1.2&#34;"},
	} {
		_, body := f.get("ana", path)
		expectTexts(t, path, body, texts...)
	}

	expectTexts(t, "a rerun on no hosts", call("/runs/"+run+"/rerun", `{"hosts": [], "answers": {"pin": ""}}`), `"status":422`)
	expectTexts(t, "a rerun without the secret", call("/runs/"+run+"/rerun", `{}`), "secret prompt pin")
	expectTexts(t, "a rerun", call("/runs/"+run+"/rerun", `{"answers": {"pin": "wardrobe"}}`), values, `"check":true`)
	f.until("/requests/2", "1 host ok")
}

// TestApproverSeesTheSpec checks the page of a request as the approver's role and the project change.
func TestApproverSeesTheSpec(t *testing.T) {
	f := newFixture(t)
	f.write(map[string]string{"volant.yml": "jobs:\n  quick: {playbook: quick.yml, approve: leads, limit: web, tags: [motd], vars: {port: 8443, db_password: wardrobe}}\n"})
	_, body := f.post("ana", "/access/invitations", url.Values{"name": {"ben"}, "role": {"viewer"}})
	f.join("ben", harness.ServerInvitation(body))
	at, _ := f.post("ana", "/jobs/infra/quick", url.Values{"what": {"run"}, "anyway": {"yes"}, "reason": {"urgent"}})
	if _, body = f.get("ben", at); strings.Contains(body, "<form class=\"filter\"") {
		t.Errorf("expected no buttons for a viewer:\n%s", body)
	}
	f.post("ana", "/access/people/ben/role", url.Values{"role": {"operator"}})
	_, body = f.get("ben", at)
	expectTexts(t, "the approver's page", body, at+"/approve", "ignores maintenance windows", "Directory digest", "quick.yml", ">web<", ">motd<", ">8443<")

	f.write(map[string]string{"quick.yml": "[]\n"})
	_, body = f.post("ben", at+"/approve", nil)
	expectTexts(t, "a late approval", body, "The project has changed")
	_, body = f.post("ben", at+"/reject", url.Values{"reason": {"outdated"}})
	expectTexts(t, "the rejected request", body, ">Rejected<", "Rejected by ben. outdated")
	_, body = f.get("ana", "/api/v2"+at)
	expectTexts(t, "its JSON", body, `"status":"rejected"`, `"cause":"rejected"`)
}
