// Package jobruns_test tests jobs that a server runs with the real program on the local machine.
package jobruns_test

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"volant/controller/server"
	"volant/controller/server/setup/settings"
	"volant/e2e/harness"
	"volant/e2e/harness/inprocess"
	"volant/internal/testkit/storetest"
	"volant/internal/testkit/testwait"
)

// fixture is a server with a project.
type fixture struct {
	t        *testing.T
	dir      string // of the server's data
	project  string
	home     string // of the server
	address  string
	database string // URL of PostgreSQL; "" for SQLite
	stop     func()
	people   map[string]*harness.ServerClient
	environ  []string                 // of the server, after that of the test
	with     func(*settings.Settings) // changes the settings; may be nil
	now      func() time.Time         // the clock of the server; may be nil
	log      bytes.Buffer             // of the server; read after stop
}

// playbooks of the project. Each works on this machine alone.
var playbooks = map[string]string{
	"quick.yml": "- hosts: localhost\n  gather_facts: false\n  tasks:\n    - {name: Say it, debug: {msg: 'word is {{ word }}, colour {{ colour }}'}}\n",
	"slow.yml":  "- hosts: localhost\n  gather_facts: false\n  tasks:\n    - {name: Take a while, command: sleep 30}\n    - {name: Never reached, command: 'true'}\n",
	"hosts":     "localhost ansible_connection=local\n",
	"volant.yml": `
defaults: {inventory: hosts}
jobs:
  quick:
    playbook: quick.yml
    vars: {colour: blue}
    prompts: {word: {type: secret}}
  slow: {playbook: slow.yml}
  guarded: {playbook: slow.yml, approve: leads}
  closed: {playbook: slow.yml, windows: ["%s 00:00-00:01 UTC"]}
`,
}

func newFixture(t *testing.T) *fixture {
	t.Helper()
	f := bareFixture(t)
	other := strings.ToLower(time.Now().UTC().AddDate(0, 0, 3).Format("Mon"))
	for name, text := range playbooks {
		if name == "volant.yml" {
			text = fmt.Sprintf(text, other)
		}
		if err := os.WriteFile(filepath.Join(f.project, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	f.start()
	t.Cleanup(func() { f.stop() })
	return f
}

// bareFixture returns a fixture without a project, whose server is not started.
func bareFixture(t *testing.T) *fixture {
	t.Helper()
	if os.Getenv("VOLANT_BIN") == "" {
		t.Skip("VOLANT_BIN names no directory with volant")
	}
	f := &fixture{t: t, dir: t.TempDir(), project: harness.OpenTempDir(t), people: map[string]*harness.ServerClient{}, home: t.TempDir()}
	if storetest.OnPostgres() {
		f.database = storetest.URL(t)
	}
	return f
}

// start starts the server, also after stop.
func (f *fixture) start() {
	f.t.Helper()
	set := settings.Defaults()
	set.Listen, set.Database = "127.0.0.1:0", f.database
	set.Projects = map[string]settings.Project{"infra": {Path: f.project}}
	set.Groups = map[string][]string{"leads": {"ana", "ben"}}
	if f.with != nil {
		f.with(set)
	}
	s := inprocess.Start(f.t, server.Options{
		Dir: f.dir, Log: slog.New(slog.NewTextHandler(&f.log, &slog.HandlerOptions{Level: slog.LevelDebug})), Settings: set,
		Environ: append(harness.ServerEnviron(f.home), f.environ...), Now: f.now,
	})
	f.address, f.stop = s.URL, s.Stop
	if f.people["ana"] == nil {
		f.join("ana", s.FirstLink)
	}
}

// join logs a user in with a link.
func (f *fixture) join(name, link string) {
	f.t.Helper()
	f.people[name] = harness.ServerLogin(f.t, &http.Client{}, f.address+link, name)
}

// post submits a form, and returns the address and the content of the resulting page.
func (f *fixture) post(who, path string, v url.Values) (at, body string) {
	f.t.Helper()
	r := f.people[who].PostForm(f.address+path, v)
	return r.URL.Path, r.Body
}

func (f *fixture) get(who, path string) (at, body string) {
	f.t.Helper()
	r := f.people[who].Get(f.address + path)
	return r.URL.Path, r.Body
}

// until waits until a path leads to a run that has ended and whose page has the text.
func (f *fixture) until(path, text string) (run string) {
	f.t.Helper()
	run = f.during(path, "")
	f.await("/runs/"+run, fmt.Sprintf("an ended run with %q", text), func(_, body string) bool {
		return strings.Contains(body, text) && !strings.Contains(body, `data-status="running"`)
	})
	return run
}

// during is until for a run that may still be running.
func (f *fixture) during(path, text string) (run string) {
	f.t.Helper()
	at, _ := f.await(path, fmt.Sprintf("a run with %q", text), func(at, body string) bool {
		return strings.HasPrefix(at, "/runs/") && strings.Contains(body, text)
	})
	return strings.TrimPrefix(at, "/runs/")
}

// says waits until a page has all the texts, and returns it.
func (f *fixture) says(path string, texts ...string) string {
	f.t.Helper()
	_, body := f.await(path, fmt.Sprintf("%q", texts), func(_, body string) bool {
		return !slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(body, text) })
	})
	return body
}

// await loads a page until ok accepts it.
func (f *fixture) await(path, description string, ok func(at, body string) bool) (at, body string) {
	f.t.Helper()
	if !testwait.Poll(testwait.Timeout, func() bool {
		at, body = f.get("ana", path)
		return ok(at, body)
	}) {
		f.t.Fatalf("expected %s at %s, which leads to %s:\n%s", description, path, at, body)
	}
	return at, body
}

// startShowing starts a command and waits until it has printed text. The result returns
// its output so far.
func startShowing(t *testing.T, cmd *exec.Cmd, text string) (shown func() string) {
	t.Helper()
	file, err := os.Create(filepath.Join(t.TempDir(), "output"))
	if err != nil {
		t.Fatal(err)
	}
	cmd.Stdout, cmd.Stderr = file, file
	if err := errors.Join(cmd.Start(), file.Close()); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cmd.Process.Kill() })
	shown = func() string {
		b, _ := os.ReadFile(file.Name())
		return string(b)
	}
	if !testwait.Poll(testwait.Timeout, func() bool { return strings.Contains(shown(), text) }) {
		t.Fatalf("expected the command to print %q:\n%s", text, shown())
	}
	return shown
}

// TestRun runs a job from its page. A secret answer is in no argument, no environment, no
// file and not in the record.
func TestRun(t *testing.T) {
	f := newFixture(t)
	const secret = "wardrobe-4711"
	begun := time.Now()
	at, _ := f.post("ana", "/jobs/infra/quick", url.Values{"what": {"run"}, "prompt.word": {secret}, "reason": {"a test"}})
	run := f.until(at, "1 host ok")
	t.Logf("from the click to the end of the run: %d ms", time.Since(begun).Milliseconds())
	if _, text := f.get("ana", "/runs/"+run+"/text"); !strings.Contains(text, "word is ********, colour blue") {
		t.Errorf("the run says:\n%s", text)
	}
	err := filepath.WalkDir(f.dir, func(path string, d os.DirEntry, err error) error {
		if err != nil || !d.Type().IsRegular() {
			return err
		}
		b, err := os.ReadFile(path)
		if bytes.Contains(b, []byte(secret)) {
			t.Errorf("%s has the secret answer", path)
		}
		return err
	})
	if err != nil {
		t.Error(err)
	}
	if _, body := f.get("ana", "/access/log"); !strings.Contains(body, "Run requested: ") {
		t.Error("the log does not say who asked for the run")
	}
}

// TestRunOutlivesServer restarts the server under a run, which goes on, is found again and can be
// cancelled.
func TestRunOutlivesServer(t *testing.T) {
	f := newFixture(t)
	at, _ := f.post("ana", "/jobs/infra/slow", url.Values{"what": {"run"}})
	run := f.during(at, "Take a while")
	f.stop()
	f.start()
	if again := f.during(at, "Take a while"); again != run {
		t.Errorf("after the restart it is the run %s, not %s", again, run)
	}
	if _, body := f.get("ana", "/runs?state=open"); !strings.Contains(body, `class="state going">Running<`) {
		t.Errorf("the list of runs does not show it:\n%s", body)
	}
	f.post("ana", at+"/cancel", nil)
	f.until(at, ">Canceled<")
}

// TestOnShowsRemoteRun runs a job on the server from the command line, which shows the output as for a local run.
func TestOnShowsRemoteRun(t *testing.T) {
	f := newFixture(t)
	_, body := f.post("ana", "/account/tokens", url.Values{"name": {"laptop"}, "scope": {"admin"}, "days": {"1"}})
	token := regexp.MustCompile(`volant_[A-Z2-7]{33}`).FindString(body)
	home := t.TempDir()
	if err := os.WriteFile(filepath.Join(home, "token"), []byte(token), 0o600); err != nil || token == "" {
		t.Fatalf("no token: %v\n%s", err, body)
	}
	command := func(args ...string) *exec.Cmd {
		cmd := exec.Command(filepath.Join(os.Getenv("VOLANT_BIN"), "volant"), append([]string{"playbook", "--on", f.address}, args...)...)
		cmd.Dir = home
		cmd.Env = append(os.Environ(), "HOME="+home, "VOLANT_REPORT_TOKEN_FILE="+filepath.Join(home, "token"))
		return cmd
	}
	out, err := command("infra/quick", "-e", "word=wardrobe").CombinedOutput()
	if err != nil || !strings.Contains(string(out), "PLAY RECAP") || !strings.Contains(string(out), "colour blue") {
		t.Errorf("quick: %v\n%s", err, out)
	}
	stranger := command("infra/quick")
	stranger.Env = slices.DeleteFunc(stranger.Env, func(kv string) bool { return strings.HasPrefix(kv, "VOLANT_REPORT_TOKEN_FILE=") })
	if out, err := stranger.CombinedOutput(); err == nil || !strings.Contains(string(out), f.address+"/account") {
		t.Errorf("without a token: %v\n%s", err, out)
	}
	if out, err := command("infra/gone").CombinedOutput(); err == nil || !strings.Contains(string(out), "There is no job infra/gone") {
		t.Errorf("a job that there is not: %v\n%s", err, out)
	}

	// Ctrl-C interrupts the run on the server.
	slow := command("infra/slow")
	shown := startShowing(t, slow, "Take a while")
	if err := slow.Process.Signal(os.Interrupt); err != nil {
		t.Fatal(err)
	}
	_ = slow.Wait() // its code is looked at
	if code := slow.ProcessState.ExitCode(); code != 99 || !strings.Contains(shown(), "Take a while") {
		t.Errorf("after Ctrl-C: exit %d\n%s", code, shown())
	}
	f.await("/jobs", "no running job", func(_, body string) bool { return !strings.Contains(body, "state going") })
}

// TestPauseHoldsRequests expects a pause to hold requests that have not started.
func TestPauseHoldsRequests(t *testing.T) {
	f := newFixture(t)
	if _, body := f.post("ana", "/pause", url.Values{"hold": {"yes"}, "reason": {"the network is being mended"}}); !strings.Contains(body, "ana paused all runs") {
		t.Errorf("paused:\n%s", body)
	}
	cmd := f.remoteCommand()("playbook", "infra/slow", "--reason", "a test")
	shown := startShowing(t, cmd, "Waiting: ")
	at := "/requests/1"
	if _, body := f.get("ana", at); !strings.Contains(body, "ana has paused all runs: the network is being mended") || !strings.Contains(body, "a test") {
		t.Errorf("while paused:\n%s", body)
	}
	f.post("ana", "/pause", nil)
	f.during(at, "Take a while")
	f.post("ana", at+"/cancel", nil)
	f.until(at, ">Canceled<")
	_ = cmd.Wait() // its code is looked at
	if code := cmd.ProcessState.ExitCode(); code != 99 || !strings.Contains(shown(), "Waiting: ana has paused all runs: the network is being mended") {
		t.Errorf("the terminal ends with %d:\n%s", code, shown())
	}
}

// TestRequesterCannotApprove: the requester of a run cannot approve it.
func TestRequesterCannotApprove(t *testing.T) {
	f := newFixture(t)
	_, body := f.post("ana", "/access/invitations", url.Values{"name": {"ben"}, "role": {"operator"}})
	link := harness.ServerInvitation(body)
	if link == "" {
		t.Fatalf("no invitation:\n%s", body)
	}
	f.join("ben", link)
	at, _ := f.post("ana", "/jobs/infra/guarded", url.Values{"what": {"run"}})
	if _, body := f.post("ana", at+"/approve", nil); !strings.Contains(body, "approve your own request") {
		t.Errorf("her own run:\n%s", body)
	}
	if _, body := f.get("ana", at); !strings.Contains(body, "Awaiting approval") {
		t.Errorf("before somebody agrees:\n%s", body)
	}
	for _, page := range []string{"/", "/jobs/infra/guarded"} {
		if _, body := f.get("ben", page); !strings.Contains(body, `href="`+at+`"`) {
			t.Errorf("%s does not lead ben to the request:\n%s", page, body)
		}
	}
	f.post("ben", at+"/approve", nil)
	f.during(at, "Take a while")
	f.post("ben", at+"/cancel", nil)
	f.until(at, ">Canceled<")
	request := "request " + strings.TrimPrefix(at, "/requests/") + " by ana"
	f.says("/access/log.csv", "run asked for,infra/guarded,"+request, "run approved,infra/guarded,"+request, "run cancelled,infra/guarded,"+request)
}

// TestRemoved: the request of a user who has since been removed does not start.
func TestRemoved(t *testing.T) {
	f := newFixture(t)
	_, body := f.post("ana", "/access/invitations", url.Values{"name": {"ben"}, "role": {"operator"}})
	f.join("ben", harness.ServerInvitation(body))
	f.post("ana", "/pause", url.Values{"hold": {"yes"}, "reason": {"a test"}})
	at, _ := f.post("ben", "/jobs/infra/slow", url.Values{"what": {"run"}})
	f.post("ana", "/access/people/ben/remove", url.Values{"reason": {"left"}})
	f.post("ana", "/pause", nil)
	f.says(at, "ben no longer has access to this server")
}

// TestJobObeysWindows: outside its windows a job changes nothing, unless an administrator gives a reason.
func TestJobObeysWindows(t *testing.T) {
	f := newFixture(t)
	if _, body := f.post("ana", "/jobs/infra/closed", url.Values{"what": {"run"}}); !strings.Contains(body, "outside its maintenance windows and cannot change hosts") {
		t.Errorf("outside the window:\n%s", body)
	}
	if _, body := f.post("ana", "/jobs/infra/closed", url.Values{"what": {"run"}, "anyway": {"yes"}}); !strings.Contains(body, "Enter a reason") {
		t.Errorf("without a reason:\n%s", body)
	}
	remoteCommand := f.remoteCommand()
	if out, err := remoteCommand("playbook", "infra/closed", "--anyway").CombinedOutput(); err == nil || !strings.Contains(string(out), "Enter a reason") {
		t.Errorf("from a terminal, without a reason: %v\n%s", err, out)
	}
	at, _ := f.post("ana", "/jobs/infra/closed", url.Values{"what": {"run"}, "anyway": {"yes"}, "reason": {"the site is down"}})
	f.during(at, "Take a while")
	f.post("ana", at+"/cancel", nil)
	f.until(at, ">Canceled<")
}
