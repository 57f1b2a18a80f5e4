package clientcmd

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"volant/bootstrap"
	"volant/controller/cli"
	"volant/controller/server/model"
	"volant/wire"
)

// answer runs a command against a server that has a response for each path with its query.
func answer(t *testing.T, responses map[string]string, c *cli.Command, args ...string) string {
	t.Helper()
	out, err := tryAnswer(t, responses, c, args...)
	if err != nil {
		t.Fatalf("expected %v to succeed, got %v:\n%s", args, err, out)
	}
	return out
}

func tryAnswer(t *testing.T, responses map[string]string, c *cli.Command, args ...string) (string, error) {
	t.Helper()
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set(model.ReleaseHeader, wire.Number)
		_, _ = io.WriteString(w, responses[strings.TrimPrefix(r.RequestURI, "/api/v2/")])
	}))
	defer s.Close()
	var out strings.Builder
	err := c.Run(t.Context(), newProcess(t, c, &out), append(args, "--on", s.URL))
	return out.String(), err
}

func newProcess(t *testing.T, c *cli.Command, out io.Writer) *cli.Process {
	return &cli.Process{
		App:  &cli.App{Commands: map[string]*cli.Command{"x": c}, Agents: func() (none bootstrap.Binaries) { return none }},
		Name: "volant x", Command: "x", Stdout: out, Stderr: out, Dir: t.TempDir(), Getenv: func(string) (string, bool) { return "", false },
	}
}

const plannedRequest = `{"id":7,"status":"awaiting_approval","digest":"d","plan_run_id":"r"}`

func TestReviewOfAnOversizedPlanFailsWithoutADigest(t *testing.T) {
	got, err := tryAnswer(t, map[string]string{
		"requests/7": plannedRequest, "requests/7/plan": `{"resources":[{"name":"` + strings.Repeat("x", 8<<20) + `"}]}`,
	}, RequestsCommand, "show", "7")
	if got != "" || err == nil || !strings.HasSuffix(err.Error(), "/requests/7: the server's response exceeds 8 MiB") {
		t.Errorf("expected only an error with the request's page and the limit, got %q and %v", got, err)
	}
}

func TestReviewShowsUnknownFieldsAndKeepsTextVisible(t *testing.T) {
	got := answer(t, map[string]string{
		"requests/7": `{"id":7,"project":"p","job":"j\u001b[2J","status":"awaiting_approval","reason":"a\ndigest: 0","digest":"d","plan_run_id":"r","content":{},` +
			`"answers":{"safe":false},"options":{"check":false,"force":false,"future":true,"limit":"we\u200bb"},"definition":{"tags":["a, b","c\nd"],"waves":[{"hosts":["h1"],"gate":false}],"watch":{},"vars":{"off":false,"a\rb":""}}}`,
		"requests/7/plan": `{"resources":[{"action":"change","kind":"file","name":"/a","details":["+x\u001b[A"],"task":{"name":"T"},"hosts":["h1"]}],` +
			`"failures":[{"message":"lost","hosts":["h2"]}]}`,
	}, RequestsCommand, "show", "7")
	const want = `Request 7 of p/j?[2J: awaiting approval.
reason: $'a\ndigest: 0'
plan_run_id: r
answers:
  safe: false
options:
  check: false
  future: true
  limit: $'we\u200bb'
definition:
  tags:
    - a, b
    - $'c\nd'
  waves:
    -
      hosts:
        - h1
      gate: false
  watch: {}
  vars:
    off: false
    $'a\rb': ''
plan: 1 resource
  change  file  /a
    task: T
    hosts: h1
    | $'+x\x1b[A'
  could not be planned: lost
    hosts: h2
digest: d
`
	if got != want {
		t.Errorf("expected:\n%s\ngot:\n%s", want, got)
	}
}

func TestJobsListsEveryPageWithOneLineForAJob(t *testing.T) {
	got := answer(t, map[string]string{
		"jobs?limit=500":          `{"items":[{"project":"p","name":"a","description":"x\ny\u001b[2J"}],"next_cursor":"c"}`,
		"jobs?cursor=c&limit=500": `{"items":[{"project":"p","name":"b"}],"next_cursor":null}`,
	}, JobsCommand)
	if strings.Count(got, "\n") != 3 || !strings.Contains(got, "x y?[2J\np/b ") {
		t.Errorf("expected a heading and two jobs without control characters, got %q", got)
	}
}

func TestReviewEndsWithWhatElseTheApprovalAllows(t *testing.T) {
	got := answer(t, map[string]string{
		"requests/7": `{"id":7,"status":"awaiting_approval","digest":"d","review":{"scope":"It covers later hosts."}}`,
	}, RequestsCommand, "show", "7")
	if !strings.HasSuffix(got, "note: It covers later hosts.\ndigest: d\n") || strings.Count(got, "later hosts") != 1 {
		t.Errorf("expected the scope once, before the digest, got:\n%s", got)
	}
}

func TestJobsConfirmsARelease(t *testing.T) {
	responses := map[string]string{"jobs/shop/web/revisions?limit=500": `{"items":[{"id":"r2","status":"rejected"},
		{"id":"r1","status":"released","content":{"commit":"abc123"},"commit_subject":"Add TLS"}]}`}
	got := answer(t, responses, JobsCommand, "confirm", "shop/web", "--reason", "checked")
	if want := "The release of shop/web is confirmed. It is revision r1, commit abc123: Add TLS\n"; got != want {
		t.Errorf("expected %q, got %q", want, got)
	}
	if _, err := tryAnswer(t, nil, JobsCommand, "confirm", "web"); err == nil {
		t.Error("expected an error for a job without its project")
	}
}
