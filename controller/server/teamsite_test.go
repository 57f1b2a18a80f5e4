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
	"regexp"
	"strings"
	"testing"
	"time"

	"volant/controller/change/plan"
	"volant/controller/report/record"
	"volant/controller/server"
	"volant/controller/server/model"
	"volant/controller/server/setup/settings"
	"volant/controller/server/storage/store"
	"volant/internal/freeport"
	"volant/internal/testkit/sample"
	"volant/internal/testkit/storetest"
	"volant/internal/testkit/testwait"
)

// hidden is the name of a project, and a part of every name and text that belongs to it. absent
// stands in its place for what does not exist. Both are hexadecimal, to fit into IDs and commits.
const hidden, absent = "feedbee", "deadbee"

// teamSite is a server with the project hidden, of the user owner, and the project shop, of the
// users member and operator. The user guest may run one job of hidden. All have the host "shared".
type teamSite struct {
	*routeSite
	dir           string
	settings      *settings.Settings
	db            *store.DB
	users         map[string]*routeSite
	finished      string // IDs of hidden runs
	running       string
	reported      string
	started       time.Time
	writtenRecord int
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func newTeamSite(t *testing.T) *teamSite {
	t.Helper()
	o, work := options(t), t.TempDir()
	for project, jobs := range map[string]string{hidden: hidden + "-job: {playbook: site.yml, remediate: true, converge: true, updates: true, schedules: [{name: " + hidden + "-schedule, cron: '0 0 1 1 *', zone: UTC}]}\n  public: {playbook: site.yml}\nadhoc: {}", "shop": "deploy: {playbook: site.yml, updates: true}"} {
		dir := filepath.Join(work, project)
		check(t, errors.Join(os.Mkdir(dir, 0o700), os.WriteFile(dir+"/site.yml", []byte("[]\n"), 0o600), os.WriteFile(dir+"/volant.yml", []byte("jobs:\n  "+jobs+"\n"), 0o600)))
	}
	check(t, os.WriteFile(filepath.Join(o.Dir, settings.Name), fmt.Appendf(nil, `
listen: 127.0.0.1:0
groups: {owners: [owner], others: [member, operator], guests: [guest]}
projects:
  %[1]s: {path: %[2]s/%[1]s, trusted: true, access: {run: [owners], jobs: {public: {run: [guests]}}}}
  shop: {path: %[2]s/shop, trusted: true, access: {run: [others], approve: [others], adhoc: [others]}}
`, hidden, work), 0o600))
	var err error
	o.Settings, err = settings.Read(o.Dir)
	check(t, err)
	o.Settings.Relay.Listen, o.Settings.Relay.Address = freeport.Address(t).String(), "127.0.0.1:1"
	if storetest.OnPostgres() {
		o.Settings.Database = storetest.MigratedURL(t)
	}
	address, server := started(t, o)
	s := &teamSite{routeSite: &routeSite{t: t, address: address, session: administrator(t, address, server)}, dir: o.Dir, settings: o.Settings, users: map[string]*routeSite{}, started: time.Now().Add(-time.Hour)}
	s.db = openDatabase(t, o)
	for _, u := range [][2]string{{"owner", "member"}, {"member", "member"}, {"operator", "operator"}, {"guest", "member"}} { // the owner gets the ID 1
		s.users[u[0]] = s.invite(u[0], u[1])
	}
	return s
}

// openDatabase opens the database of a running server.
func openDatabase(t *testing.T, o server.Options) *store.DB {
	t.Helper()
	if storetest.OnPostgres() {
		return storetest.Connect(t, o.Settings.Database)
	}
	db, err := store.Open(t.Context(), filepath.Join(o.Dir, "volant.db"))
	check(t, err)
	t.Cleanup(func() { check(t, db.Close()) })
	return db
}

// invite returns a new user with a session and a token.
func (s *teamSite) invite(name, role string) *routeSite {
	_, page := s.send("POST /access/invitations", "name="+name+"&role="+role, "Content-Type", formType)
	jar, err := cookiejar.New(nil)
	check(s.t, err)
	u := &routeSite{t: s.t, address: s.address, session: &http.Client{Jar: jar, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}}
	const password = "four green kettles"
	response, err := u.session.PostForm(s.address+regexp.MustCompile(`/invite/\w+`).FindString(page), url.Values{"name": {name}, "password": {password}, "again": {password}})
	check(s.t, err)
	check(s.t, response.Body.Close())
	if u.token = u.newToken("name=CI&scope=admin"); u.token == "" {
		s.t.Fatalf("%s got no token", name)
	}
	return u
}

func (s *routeSite) newToken(form string) string {
	_, page := s.send("POST /account/tokens", form, "Content-Type", formType)
	return regexp.MustCompile(`volant_[A-Z2-7]{33}`).FindString(page)
}

// sampleRun returns a run in which every name and text begins with prefix.
func (s *teamSite) sampleRun(job, prefix string) sample.Run {
	s.writtenRecord++
	started := s.started.Add(time.Duration(s.writtenRecord) * time.Minute)
	id := "0000000"
	if prefix == hidden {
		id = hidden
	}
	on := func(host string) sample.Outcome {
		switch host {
		case "shared":
			return sample.Outcome{Is: record.Failed, Message: prefix + "-error"}
		case "offline", hidden + "-offline":
			return sample.Outcome{Is: record.Unreachable, Message: "no route"}
		}
		return sample.Outcome{Is: record.Changed, File: "/etc/motd", Before: "a\n", After: prefix + "-diff\n"}
	}
	return sample.Run{
		ID: fmt.Sprintf("%s-%s%x", started.UTC().Format("20060102-150405"), id, s.writtenRecord), Begun: started, Job: job, Who: prefix + "-user", Commit: id + "00",
		Inventory: prefix + ".ini", Hosts: []string{prefix + "-host", "offline", "shared"}, Others: []string{prefix + "-new"},
		Groups: map[string][]string{prefix + "-group": {prefix + "-host", "shared"}},
		Facts: func(string) map[string]string {
			return map[string]string{"kernel": prefix + "-kernel", "fqdn": prefix + "-fact"}
		},
		Packages: func(string) map[string]string { return map[string]string{"any-" + prefix + "-package": "1"} },
		Tasks:    []sample.Task{{Name: "any " + prefix + "-task", On: on}},
		Lines: sample.Updates(started, true,
			sample.HostUpdates{Host: prefix + "-host", Services: []string{prefix + "-service"}},
			sample.HostUpdates{Host: "shared", Updates: []record.Update{{Package: prefix + "-update", Version: "2", Security: true}}}),
	}
}

func (s *teamSite) write(run sample.Run) string {
	id, err := sample.Write(s.dir+"/records", run)
	check(s.t, err)
	s.awaitIndex(id, true)
	return id
}

func (s *teamSite) awaitIndex(id string, finished bool) {
	testwait.Until(s.t, "the run "+id+" in the index", func() bool {
		return storetest.Value[int](s.t, s.db, "SELECT count(*) FROM runs WHERE id = $1 AND size > 0 AND (ended > 0) = $2", id, finished) == 1
	})
}

// report sends a run with a token, and returns the status.
func (s *teamSite) report(token string, run sample.Run) int {
	dir := s.t.TempDir()
	id, err := sample.Write(dir, run)
	check(s.t, err)
	text, err := os.ReadFile(record.Dir(dir).Path(id))
	check(s.t, err)
	status, _ := s.send("POST /api/v1/records/"+id, string(text), "Authorization", "Bearer "+token, "Content-Type", "application/zstd")
	if status == http.StatusOK {
		s.awaitIndex(id, true)
	}
	return status
}

// want sends a request with JSON, and fails unless it has the status.
func (s *routeSite) want(status int, route, body string) string {
	s.t.Helper()
	got, text := s.send(route, body, "Content-Type", "application/json")
	if got != status {
		s.t.Fatalf("%s: status %d, want %d: %.500s", route, got, status, text)
	}
	return text
}

// fill adds runs, marks, a request, a notification, a failure and an enrolled host. Those of hidden
// are the latest, and have the number 1.
func (s *teamSite) fill() {
	const job = hidden + "/" + hidden + "-job"
	s.write(s.sampleRun("shop/deploy", "shop"))
	s.write(s.sampleRun(hidden+"/public", "public"))
	s.write(s.sampleRun("", "unassigned"))
	adhoc := s.sampleRun(hidden+"/adhoc", hidden)
	adhoc.Hosts[0], adhoc.Hosts[1] = hidden+"-adhoc", hidden+"-offline"
	s.write(adhoc)
	finished, planned := s.sampleRun(job, hidden), &model.PlanRef{}
	asked := finished.Lines
	finished.Lines, planned.Digest = sample.Plan(plan.Report{Entries: []plan.Entry{{Class: plan.ClassChange, Diff: hidden + "-plan"}}})
	finished.Lines = append(finished.Lines, asked...)
	s.finished = s.write(finished)
	planned.Run = s.finished

	owner := s.users["owner"]
	reported := s.sampleRun("shop/deploy", hidden) // it claims the job of the other team
	reported.Hosts[0], reported.Inventory, reported.Facts, reported.Packages = hidden+"-reported", "shop.ini", nil, nil
	if status := s.report(owner.newToken("name="+hidden+"-token&days=7&scope=report&project="+hidden), reported); status != http.StatusOK {
		s.t.Fatalf("reporting a run: status %d, want 200", status)
	}
	s.reported = reported.ID

	live := s.sampleRun(job, hidden)
	live.Tasks = []sample.Task{{Name: hidden + "-live"}}
	going, err := sample.Begin(s.dir+"/records", live)
	check(s.t, err)
	s.t.Cleanup(func() { check(s.t, going.End()) })
	going.Step()
	s.running = live.ID
	s.awaitIndex(live.ID, false)

	until := time.Now().Add(time.Hour).Format(time.RFC3339)
	finding := func(u *routeSite, query string) (path string) { // each user has a cached fleet of their own
		var found struct{ Items []struct{ ID string } }
		testwait.Until(s.t, "a finding with "+query, func() bool {
			check(s.t, json.Unmarshal([]byte(u.want(http.StatusOK, "GET /api/v2/findings?"+query, "")), &found))
			return len(found.Items) > 0
		})
		return "/api/v2/findings/" + found.Items[0].ID
	}
	failed := finding(owner, "status=failed&job="+job)
	finding(s.routeSite, "status=failed&job="+job)
	testwait.Until(s.t, "the live run", func() bool { return strings.Contains(owner.want(http.StatusOK, "GET /", ""), hidden+"-live") })
	owner.want(http.StatusCreated, "POST "+failed+"/acknowledge", `{"reason": "`+hidden+`-mark"}`)
	// The silence is also for the job of the guest, who sees it.
	silence := fmt.Sprintf(`{"hosts": ["offline"], "reason": "%s_silence", "expires_at": %q}`, hidden, until)
	owner.want(http.StatusCreated, "POST "+finding(owner, "status=unreachable&host=offline")+"/silence", silence)
	s.want(http.StatusCreated, "POST "+finding(s.routeSite, "status=unreachable")+"/acknowledge", `{"reason": "`+hidden+`-admin"}`)
	s.send("POST /pause", "hold=1&reason=test", "Content-Type", formType)
	owner.want(http.StatusAccepted, "POST /api/v2/jobs/"+job+"/launch", `{"reason": "`+hidden+`-reason"}`)
	check(s.t, s.db.Update(s.t.Context(), func(tx *store.Tx) error {
		q, err := tx.Request(s.t.Context(), 1)
		if err != nil {
			return err
		}
		next := *q
		next.Options.PlanRequest, next.Options.Plan = 2, planned
		return tx.UpdateRequest(s.t.Context(), q, &next)
	}))
	s.want(http.StatusCreated, "POST /api/v2/enrollments", `{"max_hosts": 1, "days": 1, "project": "`+hidden+`"}`)
	for _, statement := range []string{
		`INSERT INTO notices (target, way, state, at, due, body, owner) VALUES ('ops', 'mail', 'sent', 9000000000000, 0, '{"title": "%s-notification"}', '%[1]s/%[1]s-job')`,
		`INSERT INTO failures (project, job, kind, server, commit_id, message, since) VALUES ('%s', '%[1]s-job', 'push', '', '', '%[1]s-failure', 1)`,
		`INSERT INTO callers (agent, name, host_groups, enrolment, made, seen, address, release, system, account, project) VALUES ('AAAA', '%s-host', '[]', 0, 0, 0, '', '', '', '', '%[1]s')`,
	} {
		storetest.Exec(s.t, s.db, fmt.Sprintf(statement, hidden))
	}
}

// call is send for any response. It returns the headers with the body, and the first part of a stream.
func (s *routeSite) call(route, kind, body string, withToken bool) (status int, text string) {
	s.t.Helper()
	method, path, _ := strings.Cut(route, " ")
	r, err := http.NewRequestWithContext(s.t.Context(), method, s.address+path, strings.NewReader(body))
	check(s.t, err)
	r.Header.Set("Content-Type", kind)
	r.Header.Set("Accept-Encoding", "identity")
	client := *s.session
	if withToken {
		client.Jar = nil
		r.Header.Set("Authorization", "Bearer "+s.token)
	}
	response, err := client.Do(r)
	check(s.t, err)
	defer response.Body.Close() //nolint:errcheck // only read
	b := make([]byte, 4096)
	if strings.HasPrefix(response.Header.Get("Content-Type"), "text/event-stream") {
		n, _ := response.Body.Read(b) // it may have ended
		b = b[:n]
	} else {
		b, err = io.ReadAll(response.Body)
		check(s.t, err)
	}
	return response.StatusCode, fmt.Sprint(response.Header) + string(b)
}
