package sequences_test

import (
	"database/sql"
	"fmt"
	"log/slog"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"time"

	"volant/controller/server"
	"volant/controller/server/setup/settings"
	"volant/e2e/harness"
	"volant/e2e/harness/inprocess"
)

const webhookSecret = "a secret of the test"

func (s *sequence) environ() []string {
	return []string{"PATH=" + os.Getenv("PATH"), "HOME=" + s.scratch, "LANG=C.UTF-8", "GIT_CONFIG_NOSYSTEM=1", "WEBHOOK=" + webhookSecret}
}

// start starts the server, and returns the link for the first administrator if there is none yet.
func (s *sequence) start() (firstLink string) {
	project := fmt.Sprintf("{path: %q}", s.project)
	if s.git {
		project = fmt.Sprintf("{git: %q, branch: main, webhook: hook}", s.project)
	}
	s.must(os.WriteFile(filepath.Join(s.data, "server.yml"), fmt.Appendf(nil,
		"listen: 127.0.0.1:0\ndatabase: %q\nprojects: {infra: %s}\ngroups: {leads: [%s]}\nsecrets: {hook: {variable: WEBHOOK, projects: [infra]}}\n",
		s.postgres, project, strings.Join(s.leads, ", ")), 0o600))
	set, err := settings.Read(s.data)
	s.must(err)
	srv := inprocess.Start(s.t, server.Options{
		Dir: s.data, Settings: set, Environ: s.environ(),
		Log: slog.New(slog.NewTextHandler(&s.log, nil)), Now: func() time.Time { return time.Now().Add(time.Duration(s.offset.Load())) },
	})
	s.url = srv.URL
	s.stop = func() {
		s.transport.CloseIdleConnections()
		srv.Stop()
	}
	return srv.FirstLink
}

// setClock sets the server's clock, which then runs on.
func (s *sequence) setClock(now time.Time) {
	s.now = now
	for _, q := range s.requests {
		if q.approver == "" && s.expired(q) {
			q.canceled, q.mayFail = true, true
		}
	}
	s.offset.Store(int64(time.Until(now.Add(time.Second))))
}

func (s *sequence) createUser(name, link string) {
	client := &http.Client{Transport: &s.transport, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	s.clients[name] = harness.ServerLogin(s.t, client, s.url+link, name)
}

// send makes an HTTP request, and reports whether the server accepted it. A server error fails the test.
func (s *sequence) send(user, method, path string, header http.Header, body string) (accepted bool, response string) {
	s.t.Helper()
	r := s.clients[user].Send(method, s.url+path, header, body)
	if r.Status >= http.StatusInternalServerError {
		s.t.Fatalf("%s %s: expected no server error, got status %d\n%s", method, path, r.Status, r.Body)
	}
	return r.Status < http.StatusBadRequest, r.Body
}

func (s *sequence) get(path string) string {
	_, response := s.send(owner, http.MethodGet, path, http.Header{}, "")
	return response
}

func (s *sequence) postForm(user, path string, form url.Values) (accepted bool, response string) {
	return s.send(user, http.MethodPost, path, http.Header{"Content-Type": {"application/x-www-form-urlencoded"}}, form.Encode())
}

// administer posts a form that must be accepted.
func (s *sequence) administer(user, path string, form url.Values) string {
	s.t.Helper()
	accepted, response := s.postForm(user, path, form)
	if !accepted {
		s.t.Fatalf("expected the server to accept %s:\n%s", path, response)
	}
	return response
}

// loadApprovalForm returns the fields that a browser would send to approve a request.
func (s *sequence) loadApprovalForm(q *request) url.Values {
	form, _ := harness.ServerApprovalForm(s.get(fmt.Sprint("/requests/", q.id)))
	return form
}

// The API lists neither requests nor firings, so the test reads them from the database. It uses
// only columns that released versions share.
func (s *sequence) openDatabase() {
	driver, name := "pgx", s.postgres
	if s.postgres == "" {
		driver, name = "sqlite", harness.ServerSQLite(s.data)
	}
	var err error
	s.db, err = sql.Open(driver, name)
	s.must(err)
	s.t.Cleanup(func() { s.must(s.db.Close()) })
}

// row is a request as the server stores it.
type row struct {
	id                                          int64
	job, requester, state, run, result, message string
}

func (s *sequence) rows(from int64) (list []row) {
	rows, err := s.db.QueryContext(s.t.Context(), `SELECT q.id, q.job, q.who, q.state, q.run, coalesce(r.state, ''), q.error
		FROM requests q LEFT JOIN runs r ON r.id = q.run WHERE q.id >= $1 ORDER BY q.id`, from)
	s.must(err)
	defer rows.Close() //nolint:errcheck // the error is that of Err
	for rows.Next() {
		var r row
		s.must(rows.Scan(&r.id, &r.job, &r.requester, &r.state, &r.run, &r.result, &r.message))
		list = append(list, r)
	}
	s.must(rows.Err())
	return list
}

func (s *sequence) count(query string, args ...any) (n int64) {
	s.must(s.db.QueryRowContext(s.t.Context(), query, args...).Scan(&n))
	return n
}
