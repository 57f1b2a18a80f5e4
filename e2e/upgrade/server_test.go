package upgrade

import (
	"database/sql"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"
	"time"

	_ "github.com/jackc/pgx/v5/stdlib" // loads the dump without today's migrations
	_ "modernc.org/sqlite"             // the same for the file

	"volant/e2e/harness"
	"volant/internal/testkit/storetest"
	"volant/internal/testkit/testwait"
)

// TestArchivedServerOnSQLite starts the server on the data and on the backup of each release.
// testdata/archive-server.sh shows their content.
func TestArchivedServerOnSQLite(t *testing.T) {
	if !inSandbox(t) {
		return
	}

	t.Run("database", func(t *testing.T) {
		eachArchive(t, "sqlite", "0.2.0", func(a *archive) {
			a.renewDates(a.open("sqlite", a.path("data/volant.db")))
			s := serve(a)
			ben := s.continueWork()
			if a.since("0.3.0") {
				s.changeHosts(ben)
			}
		})
	})

	t.Run("backup", func(t *testing.T) {
		eachArchive(t, "sqlite", "0.2.0", func(a *archive) {
			a.restore("Backup restored")
			a.volant("serve confirm-users --dir data", "work again")
			a.renewDates(a.open("sqlite", a.path("data/volant.db")))
			serve(a).checkRestored()
		})
	})
}

func TestArchivedServerOnPostgreSQL(t *testing.T) {
	if !inSandbox(t) {
		return
	}
	postgres := storetest.Start(t)

	t.Run("database", func(t *testing.T) {
		eachArchive(t, "postgres", "0.2.0", func(a *archive) {
			address := postgres.Database(a.T)
			a.useDatabase(address)
			a.must(os.RemoveAll(a.path("data/records"))) // they must come from the database

			// The dump clears the search path of its connection.
			_, err := a.open("pgx", address).ExecContext(a.T.Context(), a.read("dump.sql"))
			a.must(err)
			a.renewDates(a.open("pgx", address))
			s := serve(a)
			ben := s.continueWork()

			// This is the most expensive part, and the test on SQLite has it for every release.
			if a.since(harness.PreviousVersion) {
				s.changeHosts(ben)
			}
		})
	})

	t.Run("backup", func(t *testing.T) {
		eachArchive(t, "postgres", "0.3.0", func(a *archive) {
			address := postgres.Database(a.T)
			a.restore("Data directory restored")
			a.useDatabase(address)
			a.volant("serve import data/export.db --dir data", "Import complete")
			a.must(os.Remove(a.path("data/export.db")))
			a.volant("serve confirm-users --dir data", "work again")
			a.renewDates(a.open("pgx", address))
			serve(a).checkRestored()
		})
	})
}

func (a *archive) open(driver, name string) *sql.DB {
	db, err := sql.Open(driver, name)
	a.must(err)
	db.SetMaxIdleConns(0)
	a.T.Cleanup(func() { a.must(db.Close()) })
	return db
}

func (a *archive) useDatabase(address string) {
	a.File("data/server.yml", regexp.MustCompile(`postgres://.*`).ReplaceAllLiteralString(a.read("data/server.yml"), address))
}

func (a *archive) restore(message string) {
	a.must(os.RemoveAll(a.path("data")))
	a.volant("serve restore backup.age --passphrase-file passphrase --dir data", message)
}

// renewDates makes the test independent of the date. It changes the times that no setting can keep
// from expiring: audit entries and requests are removed after 400 days, sessions and the tokens of
// logins end, and schedules and servers are judged by when they were last seen.
func (a *archive) renewDates(db *sql.DB) {
	now := time.Now().UnixMilli()
	for _, statement := range []string{
		"UPDATE audit SET at = $1",
		"UPDATE requests SET asked = $1",
		"UPDATE sessions SET used = $1, expires = CAST($1 AS BIGINT) + 3600000",
		"UPDATE tokens SET expires = CAST($1 AS BIGINT) + 3600000 WHERE expires > 0",
		"UPDATE schedules SET seen = $1",
		"UPDATE servers SET seen = CAST($1 AS BIGINT) - 3600000",
	} {
		_, err := db.ExecContext(a.T.Context(), statement, now)
		a.must(err)
	}

	// Up to 0.5.0, the mark has the ID and the time of an audit entry. Another time would mean a
	// restore.
	if !a.since("0.6.0") && harness.Exists(a.path("data/database.mark")) {
		id, _, _ := strings.Cut(a.read("data/database.mark"), " ")
		a.File("data/database.mark", fmt.Sprintln(id, now))
	}
}

// server is today's server on the data of an archive.
type server struct {
	*archive
	*harness.Server
	client   *harness.ServerClient // without a session
	requests map[string]int64      // the archived ones, by name
}

// serve starts the server at the address that the archived login of a terminal has.
func serve(a *archive) *server {
	cmd := exec.Command("volant", "serve", "--dir", "data", "--listen", "127.0.0.1:8440")
	cmd.Dir = a.Home
	s := &server{archive: a, Server: harness.StartServer(a.T, cmd)}
	s.client = harness.NewServerClient(a.T, &http.Client{Transport: &http.Transport{}})

	if a.since("0.3.0") {
		a.readJSON("requests.json", &s.requests)
	} else {
		s.requests = map[string]int64{"queued": 3}
	}
	return s
}

// send makes a request with a token or a session, and expects a status; 200 stands for any success.
// It repeats the request while a project is not ready.
func (s *server) send(method, path string, header http.Header, body string, status int) string {
	s.T.Helper()
	header.Set("Content-Type", "application/json")

	var r harness.ServerResponse
	testwait.Poll(testwait.Timeout, func() bool {
		r = s.client.Send(method, s.URL+path, header, body)
		return r.Status != http.StatusServiceUnavailable
	})

	succeeded := status == http.StatusOK && r.Err() == nil
	if !succeeded && r.Status != status {
		s.T.Fatalf("%s %s: expected status %d, got %d\n%s", method, path, status, r.Status, r.Body)
	}
	return r.Body
}

// bearer returns the header for the token in a file.
func (s *server) bearer(file string) http.Header {
	return http.Header{"Authorization": {"Bearer " + strings.TrimSpace(s.read(file))}}
}

// call uses the API with the administrator's archived token.
func (s *server) call(method, path, body string) string {
	s.T.Helper()
	return s.send(method, "/api/v2/"+path, s.bearer("token"), body, http.StatusOK)
}

func (s *server) login(name, password string) *harness.ServerClient {
	s.T.Helper()
	jar, err := cookiejar.New(nil)
	s.must(err)
	c := harness.NewServerClient(s.T, &http.Client{Jar: jar, Transport: &http.Transport{}})
	s.must(c.PostForm(s.URL+"/login", url.Values{"name": {name}, "password": {password}}).Err())

	var account struct{ Name string }
	s.must(c.Call(s.URL+"/api/v2/account", "", &account))
	if account.Name != name {
		s.T.Fatalf("expected to be logged in as %s, got %q", name, account.Name)
	}
	return c
}

// request is a request in the API.
type request struct {
	ID             int64
	Status, Digest string
	Error          string
	Run            string `json:"run_id"`
	PlanRun        string `json:"plan_run_id"`
	PlanNotice     string `json:"plan_notice"`
	PipelineStatus string `json:"pipeline_status"`
}

func (s *server) decodeRequest(text string) (q request) {
	s.T.Helper()
	s.must(json.Unmarshal([]byte(text), &q))
	return q
}

func (s *server) request(id int64) request {
	s.T.Helper()
	return s.decodeRequest(s.call(http.MethodGet, fmt.Sprint("requests/", id), ""))
}

// await waits for a request to meet a condition.
func (s *server) await(id int64, expected string, ok func(request) bool) (q request) {
	s.T.Helper()
	if !testwait.Poll(testwait.Timeout, func() bool { q = s.request(id); return ok(q) }) {
		s.T.Fatalf("expected request %d %s, got %+v", id, expected, q)
	}
	return q
}

func (s *server) awaitFinished(id int64) {
	s.T.Helper()
	q := s.await(id, "to end", func(q request) bool { return q.Status != "queued" && q.Status != "running" })
	if q.Status != "finished" {
		s.T.Fatalf("expected request %d to finish, got %+v", id, q)
	}
}

// checkRestored expects the history, the users and the secrets of the backup.
func (s *server) checkRestored() {
	s.compareAnswers(regexp.MustCompile(`^(runs|users$|teams$|holds$|jobs/)`))
	s.login("ben", "seven-green-ladders")

	s.call(http.MethodDelete, "pause", "")
	body, want := `{"limit": "web1", "answers": {"pin": "new-answer"}}`, "stored-secret v1 new-answer"
	if !s.since("0.3.0") {
		body, want = `{"limit": "web1"}`, "sealed-by-a5dd2967 v1"
	}
	s.awaitFinished(s.decodeRequest(s.call(http.MethodPost, "jobs/infra/site/launch", body)).ID)
	s.expectFile("web1.txt", want)
}

// continueWork expects everything that the release has stored, and completes its requests for local
// hosts. It returns a session of ben.
func (s *server) continueWork() *harness.ServerClient {
	s.compareAnswers(regexp.MustCompile(``))
	ben := s.checkLogins()
	s.checkSchedule()

	if q := s.request(s.requests["queued"]); q.Status != "queued" {
		s.T.Errorf("expected the pause to keep the request queued, got %+v", q)
	}
	s.call(http.MethodDelete, "pause", "")
	s.awaitFinished(s.requests["queued"])
	if !s.since("0.3.0") {
		s.expectFile("web2.txt", "sealed-by-a5dd2967 v2")
		return ben
	}

	written := "stored-secret v2 sealed-answer"
	if id, ok := s.requests["forgotten"]; ok { // only a server on PostgreSQL stores secret answers
		written = "stored-secret v2 "
		q := s.await(id, "to fail", func(q request) bool { return q.Status == "error" })
		s.Want(q.Error, 0, 0, "the value of the prompt pin was not stored")
	}
	s.expectFile("web2.txt", written)

	s.completeApprovals(ben, written)
	return ben
}

// changeHosts uses the plans, rollouts, undo data and inputs of the hosts with agents.
func (s *server) changeHosts(ben *harness.ServerClient) {
	s.replacePlans(ben)
	s.endRollouts(ben)
	s.undoRun()
	s.changeInput()
}

// checkLogins uses the archived passwords, tokens and session, and returns a new session of ben.
func (s *server) checkLogins() *harness.ServerClient {
	ben := s.login("ben", "seven-green-ladders")
	if r := ben.Send(http.MethodDelete, s.URL+"/api/v2/pause", http.Header{}, ""); r.Status != http.StatusForbidden {
		s.T.Errorf("expected that ben may not end the pause, got status %d", r.Status)
	}
	if !s.since("0.3.0") {
		return ben
	}

	s.send(http.MethodGet, "/api/v2/runs", s.bearer("read-token"), "", http.StatusOK)
	s.send(http.MethodDelete, "/api/v2/pause", s.bearer("read-token"), "", http.StatusForbidden)

	// The last two fields of curl's file are the name and the value of the cookie.
	fields := strings.Fields(s.read("ben.jar"))
	session := http.Header{"Cookie": {strings.Join(fields[len(fields)-2:], "=")}}
	s.Want(s.send(http.MethodGet, "/api/v2/account", session, "", http.StatusOK), 0, 0, `"name":"ben"`)

	if s.since("0.5.0") {
		s.Env = append(s.Env, "XDG_CONFIG_HOME="+s.path("config"))
		s.volant("jobs", "infra/guarded", "shop/released")
	}
	return ben
}

func (s *server) checkSchedule() {
	s.Want(s.call(http.MethodGet, "jobs/infra/verify", ""), 0, 0, "0 3 1 1 *", "Europe/Berlin")
}
