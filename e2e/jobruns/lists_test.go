package jobruns_test

import (
	"encoding/json"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"volant/e2e/harness"
)

// field returns a field of each item of a list of /api/v2. It reads one item at a time.
func (f *fixture) field(path, name string) string {
	f.t.Helper()
	var values []string
	for cursor := ""; ; {
		var page struct {
			Items []map[string]any
			Next  string `json:"next_cursor"`
		}
		if _, body := f.get("ana", "/api/v2"+path+"&limit=1"+cursor); json.Unmarshal([]byte(body), &page) != nil || page.Items == nil {
			f.t.Fatalf("%s: want a list, got %s", path, body)
		}
		for _, item := range page.Items {
			values = append(values, fmt.Sprint(item[name]))
		}
		cursor = "&cursor=" + page.Next
		if page.Next == "" {
			return strings.Join(values, " ")
		}
	}
}

func TestAPIFiltersByJobAndRecordsCommits(t *testing.T) {
	f := newFixture(t)
	f.write(map[string]string{
		"site.yml":   "- {hosts: all, gather_facts: false, tasks: [command: sleep 0.5, fail: ]}\n",
		"volant.yml": "adhoc: {inventory: hosts}\njobs: {site: {playbook: site.yml, inventory: hosts}}\n",
	})
	for _, args := range []string{"init -q", "remote add origin https://ana:s3cret@github.com/acme/infra.git", "commit -q --allow-empty -m Initial"} {
		harness.Must(t, nil, "git", append([]string{"-C", f.project, "-c", "user.name=Ben", "-c", "user.email=ben@example.com"}, strings.Fields(args)...)...)
	}
	at, _ := f.post("ana", "/jobs/infra/site", url.Values{"what": {"run"}, "reason": {"Rotate"}})
	run := f.until(at, "Failed")
	at, _ = f.post("ana", "/jobs/infra/adhoc", url.Values{"what": {"run"}, "pattern": {"all"}, "module": {"ping"}})
	f.until(at, "ping")
	f.says("/api/v2/runs", `"succeeded"`, `"failed"`)
	f.says("/api/v2/findings", `"infra/site"`) // findings come from a cache, which may be a moment behind the runs
	for _, c := range [][3]string{
		{"/requests?project=infra&job=site", "job", "site"},
		{"/requests?job=site", "job", "site"},
		{"/requests?project=infra&job=infra/site", "job", "site"},
		{"/requests?project=other&job=site", "job", ""},
		{"/requests?sort=job", "job", "adhoc site"},
		{"/requests?sort=requested&q=infra", "job", "site adhoc"},
		{"/runs?project=infra", "job", "infra/adhoc infra/site"},
		{"/runs?sort=-title", "job", "infra/site infra/adhoc"},
		{"/runs?project=infra&job=site", "reason", "Rotate"},
		{"/runs?job=ite", "job", ""},
		{"/runs?project=other&job=site", "job", ""},
		{"/runs?job=adhoc", "job", "infra/adhoc"},
		{"/runs?job=infra/adhoc", "job", "infra/adhoc"},
		{"/runs?q=rotate", "commit_subject", "Initial"},
		{"/findings?project=infra&job=site", "job", "infra/site"},
		{"/findings?project=other", "job", ""},
		{"/jobs?status=failed", "name", "site"},
		{"/jobs?sort=-last_run", "name", "site adhoc"},
	} {
		if got := f.field(c[0], c[1]); got != c[2] {
			t.Errorf("%s: the %s is %q, want %q", c[0], c[1], got, c[2])
		}
	}
	// The record describes the commit by itself, as that of a run from a terminal does.
	if body := f.says("/api/v2/runs/"+run, `"commit_subject":"Initial"`, `"commit_author":"Ben"`, `"repository":"https://github.com/acme/infra"`); strings.Contains(body, "s3cret") {
		t.Errorf("want no password in the record, got %s", body)
	}
}

func TestJobPageListsInventoryBeforeAnyRun(t *testing.T) {
	f := newFixture(t)
	calls := filepath.Join(t.TempDir(), "calls")
	f.write(map[string]string{
		"static":  "[web]\nweb[1:2] token=hunter22\n[db]\ndb1\n[prod:children]\nweb\n",
		"broken":  "[web\n",
		"dynamic": "#!/bin/sh\necho >>" + calls + "\necho '{\"cloud\": [\"vm1\"], \"_meta\": {\"hostvars\": {}}}'\n",
		"volant.yml": "jobs:\n  web: {playbook: quick.yml, inventory: static, limit: prod}\n  all: {playbook: quick.yml, inventory: [static, dynamic]}\n" +
			"  bad: {playbook: quick.yml, inventory: broken}\n",
	})
	if err := os.Chmod(filepath.Join(f.project, "dynamic"), 0o700); err != nil {
		t.Fatal(err)
	}
	if page := f.says("/jobs/infra/web", "2 hosts in 2 groups", ">web2<", ">prod, web<"); strings.Contains(page, "db1") || strings.Contains(page, "hunter22") {
		t.Errorf("want neither variables nor hosts outside the limit:\n%s", page)
	}
	f.says("/jobs/infra/bad", "Listing the inventory failed")
	f.says("/jobs/infra/all", "4 hosts in 4 groups")
	if got := f.field("/jobs/infra/all/inventory?group=cloud", "name"); got != "vm1" {
		t.Errorf("the group cloud has %q, want vm1", got)
	}
	if text, err := os.ReadFile(calls); len(text) != 1 {
		t.Errorf("the inventory script ran %d times (%v), want once", len(text), err)
	}
	f.write(map[string]string{"static": "[prod]\nweb9\n"})
	f.says("/jobs/infra/web", "1 host in 1 group", ">web9<")
	if got := f.field("/runs?sort=started", "id"); got != "" {
		t.Errorf("listing made the runs %s, want none", got)
	}
}
