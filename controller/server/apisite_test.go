package server_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"volant/controller/change/plan"
	"volant/controller/report/record"
	"volant/controller/server"
	"volant/controller/server/setup/settings"
	"volant/controller/server/storage/store"
	"volant/internal/freeport"
	"volant/internal/testkit/sample"
	"volant/internal/testkit/storetest"
	"volant/internal/testkit/testwait"
)

const apiJobs = `
adhoc: {inventory: hosts, approve: ops}
jobs:
  site:
    playbook: site.yml
    inventory: hosts
    approve: ops
    timeout: 90s
    vars: {db_password: hunter2, port: 80}
    env: {REGION: eu, DB_PASSWORD: hunter2}
    launch: [tags, verbosity]
    prompts:
      replicas: {type: number, default: 2, min: 1}
      reboot: {type: bool}
      zones: {type: multiselect, choices: [a, b], default: [a]}
      pin: {type: secret}
    schedules: [{cron: "30 3 1 1 *", zone: UTC, spread: 1m}]
`

// apiSite is a server with the project infra and three runs of its job site. The newest is a
// check that found drift on web1 and web2 and failed on web10.
type apiSite struct {
	t       *testing.T
	address string
	ana     apiCaller // the administrator's session
	token   apiCaller // her 3-day token
	runs    []string  // oldest first
	options server.Options
}

type apiCaller struct {
	*apiSite
	client *http.Client
	bearer string
}

type apiReply struct {
	header http.Header
	text   string
}

func newAPISite(t *testing.T, changes ...func(*settings.Settings)) *apiSite {
	t.Helper()
	o, project, s := options(t), t.TempDir(), &apiSite{t: t}
	for name, text := range map[string]string{"volant.yml": apiJobs, "site.yml": "- hosts: all\n", "hosts": "web1\n"} {
		if err := os.WriteFile(filepath.Join(project, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	o.Program = "/bin/false"
	if storetest.OnPostgres() {
		o.Settings.Database = storetest.MigratedURL(t)
	}
	o.Settings.Relay.Listen, o.Settings.Relay.Address = freeport.Address(t).String(), "127.0.0.1:1"
	o.Settings.Projects, o.Settings.Groups = map[string]settings.Project{"infra": {Path: project}}, map[string][]string{"ops": {"ana", "ben"}}
	for _, change := range changes {
		change(o.Settings)
	}
	hosts := []string{"web1", "web2", "web10"}
	planned, _ := sample.Plan(plan.Report{Hosts: hosts, Entries: []plan.Entry{{Class: plan.ClassChange}}})
	for i, outcomes := range []string{"ccc", "ooo", "ccf"} {
		id, err := sample.Write(o.Dir+"/records", sample.Run{
			Begun: time.Now().Add(time.Duration(i-5) * time.Minute), Job: "infra/site", Check: i == 2, Hosts: hosts, Groups: map[string][]string{"web": hosts},
			Lines:    planned,
			Facts:    func(string) map[string]string { return map[string]string{"kernel": "6.12"} },
			Packages: func(string) map[string]string { return map[string]string{"nginx": "1.26"} },
			Tasks: []sample.Task{{Name: "Install nginx", Took: 1500 * time.Millisecond, On: func(host string) sample.Outcome {
				letter := outcomes[map[string]int{"web2": 1, "web10": 2}[host]]
				return map[byte]sample.Outcome{'c': {Is: record.Changed}, 'f': {Is: record.Failed, Message: "no space"}}[letter]
			}}},
		})
		s.runs = append(s.runs, id)
		if err != nil {
			t.Fatal(err)
		}
	}
	s.options = o
	address, server := started(t, o)
	s.address, s.ana = address, apiCaller{s, administrator(t, address, server), ""}
	s.token = apiCaller{s, http.DefaultClient, s.ana.call(201, "POST /account/tokens", `{"name": "CI", "scope": "admin", "days": 3}`).at("secret")}
	// The third finding is that the inventory cannot be listed, since the program always fails.
	testwait.Until(t, "three indexed runs and their findings", func() bool {
		return s.ana.call(200, "GET /runs", "").all("status") == "failed succeeded changed" && s.ana.call(200, "GET /findings", "").all("status") == "drifted unknown unknown"
	})
	return s
}

// database opens the server's database until the test ends.
func (s *apiSite) database() *store.DB {
	s.t.Helper()
	if storetest.OnPostgres() {
		return storetest.Connect(s.t, s.options.Settings.Database)
	}
	db, err := store.Open(s.t.Context(), filepath.Join(s.options.Dir, "volant.db"))
	if err != nil {
		s.t.Fatal(err)
	}
	s.t.Cleanup(func() { _ = db.Close() }) // the test has ended
	return db
}

// accept uses an invitation, and returns its user's session and the page that follows.
func (s *apiSite) accept(link string) (apiCaller, string) {
	s.t.Helper()
	jar, _ := cookiejar.New(nil) // it never fails
	c := apiCaller{s, &http.Client{Jar: jar}, ""}
	r, err := c.client.PostForm(link, url.Values{"password": {"four green kettles"}, "again": {"four green kettles"}})
	return c, s.read(r, err)
}

func (s *apiSite) read(r *http.Response, err error) string {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
	text, err := io.ReadAll(r.Body)
	if err := errors.Join(err, r.Body.Close()); err != nil {
		s.t.Fatal(err)
	}
	return string(text)
}

// call sends a request for a method and a path below /api/v2, and checks the status.
func (c apiCaller) call(want int, route, body string) apiReply {
	c.t.Helper()
	method, path, _ := strings.Cut(route, " ")
	req, err := http.NewRequestWithContext(c.t.Context(), method, c.address+"/api/v2"+strings.TrimPrefix(path, "/api/v2"), strings.NewReader(body))
	if err != nil {
		c.t.Fatal(err)
	}
	req.Header.Set("Content-Type", "application/json")
	if c.bearer != "" {
		req.Header.Set("Authorization", "Bearer "+c.bearer)
	}
	r, err := c.client.Do(req)
	text := c.read(r, err)
	if kind := r.Header.Get("Content-Type"); r.StatusCode != want || want >= 400 && kind != "application/problem+json" {
		c.t.Errorf("%s %s: want status %d, got %d with %s: %s", route, body, want, r.StatusCode, kind, text)
	}
	return apiReply{r.Header, text}
}

// raw returns the JSON at a path such as items.0.id, or "".
func (r apiReply) raw(path string) string {
	value := json.RawMessage(r.text)
	for key := range strings.SplitSeq(path, ".") {
		var object map[string]json.RawMessage
		var list []json.RawMessage
		if i, err := strconv.Atoi(key); err == nil && json.Unmarshal(value, &list) == nil && i < len(list) {
			value = list[i]
		} else {
			_ = json.Unmarshal(value, &object) // other types have no members
			value = object[key]
		}
	}
	return string(value)
}

// at is raw without the quotes of a string.
func (r apiReply) at(path string) string { return strings.Trim(r.raw(path), `"`) }

// all joins a field of all items of a page.
func (r apiReply) all(field string) string {
	var values []string
	for i := 0; r.raw(fmt.Sprint("items.", i)) != ""; i++ {
		values = append(values, r.at(fmt.Sprint("items.", i, ".", field)))
	}
	return strings.Join(values, " ")
}

// has checks pairs of a path and its JSON.
func (r apiReply) has(t *testing.T, pairs ...string) apiReply {
	t.Helper()
	for i := 0; i < len(pairs); i += 2 {
		if got := r.raw(pairs[i]); got != pairs[i+1] {
			t.Errorf("%s: want %s, got %s in %s", pairs[i], pairs[i+1], got, r.text)
		}
	}
	return r
}
