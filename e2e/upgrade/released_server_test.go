package upgrade

import (
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	_ "github.com/jackc/pgx/v5/stdlib" // loads the dump without today's migrations
	_ "modernc.org/sqlite"             // the same for the file

	"volant/e2e/harness"
	"volant/internal/testkit/storetest"
	"volant/internal/testkit/testwait"
)

// TestReleasedServer starts the current server on data that 0.2.0 stored. The script next to the
// fixtures shows their content.
func TestReleasedServer(t *testing.T) {
	t.Run("SQLite", func(t *testing.T) {
		s := unpackServer(t, "sqlite")
		s.check(s.open("sqlite", s.path("data/volant.db")))
	})
	t.Run("backup", func(t *testing.T) {
		s := unpackServer(t, "sqlite")
		s.must(os.RemoveAll(s.path("data")))
		if out, err := s.command("serve", "restore", "backup.age", "--passphrase-file", "passphrase", "--dir", "data").CombinedOutput(); err != nil {
			t.Fatalf("expected the backup to restore: %v\n%s", err, out)
		}
		db := s.open("sqlite", s.path("data/volant.db"))
		s.reopenAfterRestore(db)
		s.check(db)
	})
	t.Run("PostgreSQL", func(t *testing.T) {
		s, address := unpackServer(t, "postgres"), storetest.URL(t)
		settings := regexp.MustCompile(`postgres://.*`).ReplaceAllLiteralString(readReleased(t, s.path("data/server.yml")), address)
		s.must(os.WriteFile(s.path("data/server.yml"), []byte(settings), 0o600))
		s.must(os.RemoveAll(s.path("data/records"))) // they must come from the database
		// The dump clears the search path of its connection.
		_, err := s.open("pgx", address).ExecContext(t.Context(), readReleased(t, s.path("dump.sql")))
		s.must(err)
		s.check(s.open("pgx", address))
	})
}

// releasedServer is an unpacked fixture.
type releasedServer struct {
	t             *testing.T
	dir, bin, url string
	env           []string
}

func unpackServer(t *testing.T, name string) *releasedServer {
	t.Helper()
	s := &releasedServer{t: t, dir: t.TempDir()}
	var err error
	s.bin, err = harness.Binaries()
	s.must(err)
	s.env = []string{"PATH=" + os.Getenv("PATH"), "HOME=" + t.TempDir(), "LANG=C.UTF-8", "TZ=UTC", "VOLANT_ANSIBLE_CORE=" + harness.Reference(t)}
	// tar keeps modes and times. The index knows records by their times.
	if out, err := exec.CommandContext(t.Context(), "tar", "-C", s.dir, "-xzf", "testdata/released-a5dd2967/"+name+".tar.gz").CombinedOutput(); err != nil {
		t.Fatalf("unpacking the fixture: %v\n%s", err, out)
	}
	return s
}

func (s *releasedServer) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *releasedServer) path(name string) string { return filepath.Join(s.dir, name) }

func (s *releasedServer) command(args ...string) *exec.Cmd {
	cmd := exec.CommandContext(s.t.Context(), filepath.Join(s.bin, "volant"), args...)
	cmd.Dir, cmd.Env = s.dir, s.env
	return cmd
}

func (s *releasedServer) open(driver, name string) *sql.DB {
	db, err := sql.Open(driver, name)
	s.must(err)
	db.SetMaxIdleConns(0)
	s.t.Cleanup(func() { s.must(db.Close()) })
	return db
}

// send makes a request and expects a status. It posts the form, if there is one.
func (s *releasedServer) send(c *http.Client, path string, form url.Values, status int) string {
	s.t.Helper()
	method := http.MethodGet
	if form != nil {
		method = http.MethodPost
	}
	req, err := http.NewRequestWithContext(s.t.Context(), method, s.url+path, strings.NewReader(form.Encode()))
	s.must(err)
	req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	if c.Jar == nil {
		req.Header.Set("Authorization", "Bearer "+strings.TrimSpace(readReleased(s.t, s.path("token"))))
	}
	resp, err := c.Do(req)
	s.must(err)
	body, err := io.ReadAll(resp.Body)
	s.must(errors.Join(err, resp.Body.Close()))
	if resp.StatusCode != status {
		s.t.Fatalf("%s %s: expected status %d, got %s\n%s", method, path, status, resp.Status, body)
	}
	return string(body)
}

// api reads JSON or text with the fixture's token.
func (s *releasedServer) api(path string) (answer any) {
	s.t.Helper()
	body := s.send(http.DefaultClient, "/api/v1"+path, nil, http.StatusOK)
	if strings.HasSuffix(path, "/text") {
		return body
	}
	s.must(json.Unmarshal([]byte(body), &answer))
	return answer
}

func (s *releasedServer) login(name, password string) *http.Client {
	jar, err := cookiejar.New(nil)
	s.must(err)
	c := &http.Client{Jar: jar}
	s.send(c, "/login", url.Values{"name": {name}, "password": {password}}, http.StatusOK)
	return c
}

func (s *releasedServer) check(db *sql.DB) {
	t := s.t
	// Make the test independent of the date. Audit entries and requests are removed after 400 days,
	// whatever the settings say. Schedules and servers are judged by when they were last seen.
	for _, statement := range []string{
		"UPDATE audit SET at = $1", "UPDATE requests SET asked = $1", "UPDATE schedules SET seen = $1", "UPDATE servers SET seen = CAST($1 AS BIGINT) - 3600000",
	} {
		_, err := db.ExecContext(t.Context(), statement, time.Now().UnixMilli())
		s.must(err)
	}
	server := harness.StartServer(s.t, s.command("serve", "--dir", "data", "--listen", "127.0.0.1:0"))
	s.url = server.URL

	var answers map[string]any
	s.must(json.Unmarshal([]byte(readReleased(t, s.path("api.json"))), &answers))
	for path, want := range answers {
		expectSuperset(t, path, s.api(path), want)
	}

	ana, ben := s.login("ana", "three-blue-kettles"), s.login("ben", "seven-green-ladders")
	s.send(ben, "/runs", nil, http.StatusOK)
	s.send(ben, "/pause", url.Values{"hold": {""}}, http.StatusForbidden)
	expectSuperset(t, "the request during the pause", s.api("/requests/3"), map[string]any{"state": "waiting"})
	s.send(ana, "/pause", url.Values{"hold": {""}}, http.StatusOK)
	var request map[string]any
	testwait.Until(t, "the queued request to end", func() bool {
		request, _ = s.api("/requests/3").(map[string]any)
		return request["state"] != "waiting" && request["state"] != "running"
	})
	run := s.api(fmt.Sprint("/runs/", request["run"]))
	expectSuperset(t, "the queued run", run, map[string]any{"state": "changed", "who": "ana", "hosts": []any{map[string]any{"host": "web2"}}})
	if got, want := readReleased(t, s.path("web2.txt")), "sealed-by-a5dd2967 v2"; got != want {
		t.Errorf("expected the run to write the secret and the answer, %q, got %q", want, got)
	}
	if page := s.send(ana, "/jobs/infra/verify", nil, http.StatusOK); !strings.Contains(page, "0 3 1 1 *") {
		t.Errorf("expected the job's page to show its schedule:\n%s", page)
	}
	server.Stop(syscall.SIGTERM)

	var schedules int
	s.must(db.QueryRowContext(t.Context(), "SELECT count(*) FROM schedules").Scan(&schedules))
	if schedules != 1 {
		t.Errorf("expected the stored schedule to be continued, got %d schedules", schedules)
	}
}

// reopenAfterRestore expects what a restore changes, and reverses it, so that the rest can be
// compared with the answers of 0.2.0.
func (s *releasedServer) reopenAfterRestore(db *sql.DB) {
	for _, statement := range []string{
		"UPDATE requests SET state = 'waiting', cause = '', error = '' WHERE id = 3 AND state = 'withdrawn'",
		"DELETE FROM audit WHERE action = 'database restored'",
		"DELETE FROM unconfirmed_releases",
		"DELETE FROM restores",
	} {
		result, err := db.ExecContext(s.t.Context(), statement)
		s.must(err)
		if n, err := result.RowsAffected(); n == 0 || err != nil {
			s.t.Errorf("expected the restore to leave rows for %q, got none and %v", statement, err)
		}
	}
}

// expectSuperset compares JSON values. Objects may have gained keys.
func expectSuperset(t *testing.T, path string, got, want any) {
	t.Helper()
	switch want := want.(type) {
	case map[string]any:
		object, _ := got.(map[string]any)
		for key, v := range want {
			expectSuperset(t, path+"."+key, object[key], v)
		}
	case []any:
		list, ok := got.([]any)
		if !ok || len(list) != len(want) {
			t.Errorf("%s: expected %v, got %v", path, want, got)
			return
		}
		for i, v := range want {
			expectSuperset(t, fmt.Sprintf("%s[%d]", path, i), list[i], v)
		}
	default:
		if got != want {
			t.Errorf("%s: expected %#v, got %#v", path, want, got)
		}
	}
}
