package week

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"volant/e2e/harness"
	"volant/internal/freeport"
	"volant/internal/testkit/galaxytest"
	"volant/internal/testkit/gittest"
	"volant/internal/testkit/promtest"
	"volant/internal/testkit/storetest"
	"volant/internal/testkit/testwait"
)

func TestMain(m *testing.M) { harness.Main(m) }

const (
	licenseKey = "seven-green-ladders"
	// patience limits one wait. An outbound agent alone may take a minute to reconnect.
	patience = 3 * time.Minute
)

// team is what the users Ana and Ben have: a git project, a server, Prometheus and three hosts.
type team struct {
	week *testing.T // owns what outlasts a step
	t    *testing.T // of the current step

	lab       *harness.Lab
	addresses map[string]string // by host
	git       *gittest.Remote
	galaxy    *galaxytest.Server
	index     *galaxytest.Index

	bin            string // the directory of the installed release
	postgres       *storetest.Postgres
	database       string
	data, home     string // of the server
	server         *harness.Server
	ana, ben       user
	want           state
	runs           map[string]string // what the API first said about each finished run
	audit          []string          // the entries of the audit log so far
	checkedInPages map[string]bool   // the runs whose pages the current server process has shown
}

// user has a session for the pages, and a token for the API and the command line.
type user struct {
	*harness.ServerClient
	token, tokenFile string
}

func newTeam(t *testing.T) *team {
	w := &team{
		week: t, t: t, lab: harness.NewLab(t, "systemd", "3"), addresses: map[string]string{},
		git: gittest.New(t), galaxy: galaxytest.New(t), index: galaxytest.NewIndex(t), runs: map[string]string{},
	}
	w.index.PublishInstalled(harness.Reference(t))
	inventory := w.read(w.lab.Inventory())
	scrapes := "global: {scrape_interval: 1s}\nscrape_configs:\n  - job_name: shop\n    static_configs:\n"
	for _, m := range regexp.MustCompile(`(\S+) ansible_host=(\S+)`).FindAllStringSubmatch(inventory, -1) {
		w.addresses[m[1]] = m[2]
		scrapes += fmt.Sprintf("      - {targets: ['%s:8080'], labels: {instance: %s}}\n", m[2], m[1])
	}
	prometheus := promtest.New(t, scrapes, "")
	prometheus.Start()

	// h3 will enroll, and the SSH key will be a secret.
	inventory = regexp.MustCompile(`(?m)^(h3 |ansible_ssh_private_key_file=).*\n`).ReplaceAllString(inventory, "")
	w.must(os.CopyFS(w.git.Dir, os.DirFS("testdata/shop")))
	w.write(w.git.Dir, "hosts", inventory)
	w.write(w.git.Dir, "ansible.cfg", "[defaults]\ninterpreter_python = /usr/bin/python3\n[galaxy]\nserver = "+w.galaxy.URL+"\n")

	w.newMachine()
	relay := fmt.Sprintf("%s:%d", strings.Fields(w.lab.MustExec("h3", "getent hosts controller"))[0], freeport.Address(t).Port)
	w.write(w.data, "server.yml", fmt.Sprintf(`listen: %s
database: %q
relay: {listen: %q, address: %[3]q}
prometheus: http://%s
teams: {leads: {users: [ana, ben]}}
projects: {shop: {git: %q}}
`, freeport.Address(t), w.database, relay, prometheus.Address, w.git.Dir))
	return w
}

// newMachine gives the server an empty database and empty directories.
func (w *team) newMachine() {
	w.postgres = storetest.Start(w.week)
	w.database = w.postgres.Database(w.week)
	w.data, w.home = filepath.Join(w.week.TempDir(), "server"), w.week.TempDir()
}

// step runs a part of the story and then checks the whole state. After a failure, the story ends.
func (w *team) step(name string, do func()) {
	passed := w.week.Run(name, func(t *testing.T) {
		w.t, w.lab.T = t, t
		defer func() {
			if t.Failed() && w.server != nil && !w.server.Ended() {
				t.Logf("the requests are:\n%s", w.describeRequests())
			}
			w.t, w.lab.T = w.week, w.week
		}()
		do()
		w.verify()
	})
	if !passed {
		w.week.FailNow()
	}
}

func (w *team) must(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

func (w *team) read(path string) string {
	w.t.Helper()
	text, err := os.ReadFile(path)
	w.must(err)
	return string(text)
}

func (w *team) write(dir, name, text string) string {
	w.t.Helper()
	path := filepath.Join(dir, name)
	w.must(os.MkdirAll(filepath.Dir(path), 0o700))
	w.must(os.WriteFile(path, []byte(text), 0o600))
	return path
}

// until waits until problem returns "".
func (w *team) until(problem func() string) {
	w.t.Helper()
	var last string
	if !testwait.Poll(patience, func() bool { last = problem(); return last == "" }) {
		w.t.Fatal(last)
	}
}

// volant returns a command of the installed release on the server's machine.
func (w *team) volant(args ...string) *exec.Cmd {
	cmd := exec.Command(filepath.Join(w.bin, "volant"), args...)
	cmd.Env = append(harness.ServerEnviron(w.home), "PIP_INDEX_URL="+w.index.URL)
	return cmd
}

// remote returns a command in a user's terminal, which is connected to the server.
func (w *team) remote(u user, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(w.t.Context(), filepath.Join(w.bin, "volant"), append(args, "--on", w.server.URL)...)
	cmd.Env = append(harness.ServerEnviron(w.lab.Home), "VOLANT_REPORT_TOKEN_FILE="+u.tokenFile)
	return cmd
}

// start starts a command. The result waits for it, checks its exit code and output, and returns the output.
func (w *team) start(cmd *exec.Cmd) func(code int, texts ...string) string {
	w.t.Helper()
	var out bytes.Buffer
	cmd.Stdout, cmd.Stderr, cmd.WaitDelay = &out, &out, 5*time.Second
	w.must(cmd.Start())
	return func(code int, texts ...string) string {
		w.t.Helper()
		kill := time.AfterFunc(patience, func() { _ = cmd.Process.Kill() }) // it may have ended
		defer kill.Stop()
		_ = cmd.Wait() // the exit code tells
		w.lab.Want(out.String(), cmd.ProcessState.ExitCode(), code, texts...)
		return out.String()
	}
}

// run runs a command that must succeed and print the texts.
func (w *team) run(cmd *exec.Cmd, texts ...string) string {
	w.t.Helper()
	return w.start(cmd)(0, texts...)
}

func (w *team) serve() {
	w.server, w.checkedInPages = harness.StartServer(w.week, w.volant("serve", "--dir", w.data)), map[string]bool{}
}

// join creates an account with a link, and a token for it.
func (w *team) join(name, link string) user {
	u := user{ServerClient: harness.ServerLogin(w.week, &http.Client{}, link, name)}
	var token struct{ Secret string }
	w.must(u.Call(w.server.URL+"/api/v2/account/tokens", `{"name": "terminal", "scope": "admin"}`, &token))
	u.token, u.tokenFile = token.Secret, w.write(w.lab.Home, name+".token", token.Secret)
	return u
}

// send calls the API with a user's token. A body makes it a POST.
func (w *team) send(u user, path, body string) harness.ServerResponse {
	w.t.Helper()
	method := http.MethodGet
	if body != "" {
		method = http.MethodPost
	}
	withoutSession := *u.ServerClient
	withoutSession.HTTP = http.DefaultClient
	return withoutSession.Send(method, w.server.URL+path, http.Header{"Authorization": {"Bearer " + u.token}, "Content-Type": {"application/json"}}, body)
}

// api decodes the answer to a call of Ana, which must succeed.
func api[T any](w *team, path, body string) (answer T) {
	w.t.Helper()
	r := w.send(w.ana, "/api/v2/"+path, body)
	w.must(r.Err())
	w.must(json.Unmarshal([]byte(r.Body), &answer))
	return answer
}

func list[T any](w *team, path string) []T {
	w.t.Helper()
	page := api[struct {
		Items []T
		Next  string `json:"next_cursor"`
	}](w, path, "")
	if page.Next != "" {
		w.t.Fatalf("expected %s to fit one page", path)
	}
	return page.Items
}

// publishTheme adds a version of the collection whose role sets the variable theme to that version.
func (w *team) publishTheme(version string) {
	w.galaxy.PublishCollection("acme.shop", version, nil, galaxytest.Files{"roles/theme/defaults/main.yml": "theme: " + version + "\n"})
}

// commit commits the work tree with more files. Its subject names the commit in the state.
func (w *team) commit(subject string, files map[string]string) {
	for name, text := range files {
		w.write(w.git.Dir, name, text)
	}
	w.git.Git("add", "--all")
	w.git.Git("commit", "-q", "-m", subject)
}

// push is commit, followed by Sync.
func (w *team) push(subject string, files map[string]string) {
	w.t.Helper()
	w.commit(subject, files)
	api[any](w, "projects/shop/sync", "{}")
	w.awaitProject()
}

func (w *team) awaitProject() {
	w.t.Helper()
	head := w.git.Git("rev-parse", "HEAD")
	w.until(func() string {
		return lacks("the projects", w.send(w.ana, "/api/v2/projects", "").Body, `"commit":"`+head, `"failures":[]`)
	})
}

// request is a request in the API.
type request struct {
	ID                  int64
	Job, Status, Digest string
	Error               string
	WaitingFor          string                      `json:"waiting_for"`
	By                  struct{ Kind, Name string } `json:"requested_by"`
	ApprovedBy          string                      `json:"approved_by"`
	Run                 string                      `json:"run_id"`
	PlanRun             string                      `json:"plan_run_id"`
	PlanNotice          string                      `json:"plan_notice"`
	Pipeline            int64                       `json:"pipeline_id"`
	PipelineStatus      string                      `json:"pipeline_status"`
	Options             struct {
		Check bool
		Hosts []string
	}
	Reason string
}

func (w *team) describeRequests() string {
	var text strings.Builder
	for _, q := range list[request](w, "requests?limit=500") {
		fmt.Fprintf(&text, "%+v\n", q)
	}
	return text.String()
}

// await waits for a request to meet a condition, and returns it.
func (w *team) await(id int64, expected string, ok func(request) bool) (q request) {
	w.t.Helper()
	w.until(func() string {
		if q = api[request](w, fmt.Sprint("requests/", id), ""); !ok(q) {
			return fmt.Sprintf("expected request %d %s, got %+v", id, expected, q)
		}
		return ""
	})
	return q
}

// awaitEnd waits for a request to end. A gate pauses its rollout if Prometheus has missed a scrape,
// as of a new service or on a busy machine. Ana then resumes it, which evaluates the gate again.
func (w *team) awaitEnd(id int64) request {
	w.t.Helper()
	var resumed time.Time
	return w.await(id, "to end", func(q request) bool {
		if q.PipelineStatus == "paused" && time.Since(resumed) > time.Second {
			path := fmt.Sprint("pipelines/", id)
			w.t.Log("resuming the rollout:", api[struct{ Message string }](w, path, "").Message)
			w.must(w.send(w.ana, "/api/v2/"+path+"/resume", "{}").Err())
			resumed = time.Now()
		}
		return q.Status != "awaiting_approval" && q.Status != "queued" && q.Status != "running"
	})
}

// awaitReview returns the request that awaits approval, once its plan is ready.
func (w *team) awaitReview() request {
	w.t.Helper()
	var open []request
	w.until(func() string {
		if open = list[request](w, "requests?status=awaiting_approval"); len(open) != 1 || open[0].PlanRun == "" {
			return fmt.Sprintf("expected one request with a plan to await approval, got %+v", open)
		}
		return ""
	})
	return open[0]
}

// approve lets Ben read the open request, which must show the texts, and approve it.
func (w *team) approve(texts ...string) int64 {
	w.t.Helper()
	q := w.awaitReview()
	w.run(w.remote(w.ben, "requests", "show", fmt.Sprint(q.ID)), append(texts, q.Digest)...)
	w.run(w.remote(w.ben, "requests", "approve", fmt.Sprint(q.ID), "--digest", q.Digest))
	return q.ID
}

// installCurl copies this machine's curl with its libraries, so that the host needs no package mirror.
func (w *team) installCurl(host string) {
	w.t.Helper()
	curl, err := exec.LookPath("curl")
	w.must(err)
	files := append(regexp.MustCompile(`/\S+`).FindAllString(harness.Must(w.t, nil, "ldd", curl), -1), curl)
	archive, err := exec.CommandContext(w.t.Context(), "tar", append([]string{"-ch", "--transform=s,.*/,,"}, files...)...).Output()
	w.must(err)
	cmd := exec.CommandContext(w.t.Context(), filepath.Join(w.lab.Bin, "volant-lab"), "exec", "--dir", w.lab.Dir, host,
		`mkdir /opt/curl && tar -xC /opt/curl && echo '#!/bin/sh
exec /opt/curl/ld-linux* --library-path /opt/curl /opt/curl/curl "$@"' > /usr/bin/curl && chmod +x /usr/bin/curl`)
	cmd.Stdin = bytes.NewReader(archive)
	w.run(cmd)
}
