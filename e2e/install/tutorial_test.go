package install

import (
	"context"
	"fmt"
	"html"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"volant/e2e/harness"
	"volant/internal/testkit/testneed"
	"volant/internal/testkit/testwait"
)

// tutorial is the terminal and the browser of a reader of docs/tutorial.md.
type tutorial struct {
	t       *testing.T
	home    string
	env     []string
	prelude string // the earlier commands that changed the shell's directory or environment
	server  *harness.Server
	browser *harness.ServerClient
}

// TestTutorial follows docs/tutorial.md block by block and compares the output that the page shows.
// It differs from a reader in three ways: Volant is already built, the server uses a free port, and
// the check runs every two seconds. The API stands in for the buttons.
func TestTutorial(t *testing.T) {
	testneed.Programs(t, "bash", "ssh")
	bin, err := harness.Binaries()
	if err != nil {
		t.Fatal(err)
	}
	page, err := os.ReadFile(filepath.Join(harness.Root(t), "docs", "tutorial.md"))
	if err != nil {
		t.Fatal(err)
	}
	r := &tutorial{t: t, home: harness.OpenTempDir(t)}
	r.env = []string{"HOME=" + r.home, "PATH=" + bin + ":" + os.Getenv("PATH"), "VOLANT_ANSIBLE_CORE=" + harness.Reference(t), "GOCOVERDIR=" + os.Getenv("GOCOVERDIR")}
	dir := filepath.Join(r.home, "volant-tutorial")
	t.Cleanup(func() {
		if t.Failed() {
			_ = exec.Command(filepath.Join(bin, "volant-lab"), "down", "--dir", filepath.Join(dir, "lab")).Run()
		}
	})
	remediated := false
	for _, block := range regexp.MustCompile("(?ms)^```(\\w+)\n(.*?)^```$").FindAllStringSubmatch(string(page), -1) {
		kind, text := block[1], block[2]
		switch kind {
		case "sh":
			t.Logf("not run, because it builds and downloads:\n%s", text)
		case "ini", "yaml":
			name, _, _ := strings.Cut(strings.TrimPrefix(text, "# "), "\n")
			text = strings.Replace(text, "every: 1m", `cron: "@every 2s", zone: UTC`, 1)
			if err := os.WriteFile(filepath.Join(dir, "site", name), []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
		case "console":
			for _, step := range strings.Split("\n"+text, "\n$ ")[1:] {
				line, shown, _ := strings.Cut(step, "\n")
				r.run(line, shown)
			}
		case "diff":
			r.remediate(text)
			remediated = true
		default:
			t.Fatalf("expected a block of type sh, ini, yaml, console or diff, got %s", kind)
		}
	}
	if _, err := os.Stat(dir); !os.IsNotExist(err) || !remediated {
		t.Errorf("expected a remediated finding and no directory at the end, got %t and %v", remediated, err)
	}
}

// run runs one command and compares its output.
func (r *tutorial) run(line, shown string) {
	t := r.t
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), harness.Patience*time.Minute)
	defer cancel()
	if line == "volant serve" {
		r.serve(shown)
		return
	}
	if strings.HasPrefix(line, "volant agent uninstall") {
		r.server.Stop(syscall.SIGINT)
	}
	cmd := exec.CommandContext(ctx, "bash", "-eo", "pipefail", "-c", r.prelude+line)
	cmd.Env, cmd.Dir, cmd.WaitDelay = r.env, r.home, 5*time.Second
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("expected %q to succeed, got %v:\n%s", line, err, out)
	}
	r.compare(line, shown, string(out))
	if strings.Contains(line, "&& cd ") || strings.HasPrefix(line, "export ") {
		r.prelude += line + "\n"
	}
}

// compare ignores times, identifiers, versions, the user, column widths and the order in which hosts finish.
func (r *tutorial) compare(line, shown, got string) {
	r.t.Helper()
	r.t.Logf("$ %s\n%s", line, strings.ReplaceAll(got, r.home, "/home/ana"))
	varying := regexp.MustCompile(`\d{8}-\d{6}-\w{4}|\d{4}-\d\d-\d\d \d\d:\d\d:\d\d|\b[\d.]+ ?m?s\b|` +
		`127\.0\.0\.1:\d+|/first/\S+|\d+ \w+ \d\d:\d\d|\(was \S+\)`)
	user := regexp.MustCompile(`\S+( +/home/ana/volant-tutorial/site)$`)
	normalize := func(text string) (lines []string) {
		first := 0 // of the current group of host results
		for l := range strings.SplitSeq(strings.TrimSpace(strings.ReplaceAll(text, r.home, "/home/ana")), "\n") {
			l = user.ReplaceAllString(varying.ReplaceAllString(l, "X"), "ana$1")
			lines = append(lines, strings.Join(strings.Fields(l), " "))
			if !strings.Contains(l, ": [h") {
				first = len(lines)
			}
			slices.Sort(lines[first:])
		}
		return lines
	}
	if diff := cmp.Diff(normalize(shown), normalize(got)); diff != "" {
		r.t.Errorf("expected the output that the tutorial shows for %q (-shown +got):\n%s", line, diff)
	}
}

// serve starts the server, creates the account and runs the job.
func (r *tutorial) serve(shown string) {
	cmd := exec.Command("bash", "-ec", r.prelude+"exec volant serve --listen 127.0.0.1:0")
	cmd.Env, cmd.Dir = r.env, r.home
	r.server = harness.StartServer(r.t, cmd)
	link := r.server.FirstLink()
	// Log lines are not shown, and may come between the others.
	r.compare("volant serve", shown, regexp.MustCompile(`(?m)^time=.*\n`).ReplaceAllString(r.server.Log(), ""))
	r.browser = harness.ServerLogin(r.t, &http.Client{}, r.server.URL+link, "ana")
	r.await("the job", func() bool { return r.browser.Get(r.server.URL+"/api/v2/jobs/tutorial/site").Err() == nil })
	r.launch("jobs/tutorial/site/launch")
	r.awaitHosts("in_sync", "in_sync")
}

// remediate waits for the scheduled check to find the drift that the page shows, and remediates it.
func (r *tutorial) remediate(diff string) {
	r.awaitHosts("in_sync", "drifted")
	fleet := html.UnescapeString(regexp.MustCompile(`<[^>]*>`).ReplaceAllString(r.browser.Get(r.server.URL+"/").Body, ""))
	for _, want := range append(strings.Split(strings.TrimSpace(diff), "\n"), "drifted", "remediate on this host") {
		if !strings.Contains(strings.ToLower(fleet), want) {
			r.t.Errorf("expected Fleet to show %q, got:\n%s", want, fleet)
		}
	}
	var findings struct{ Items []struct{ ID any } }
	r.call("findings", "", &findings)
	if len(findings.Items) != 1 {
		r.t.Fatalf("expected one finding, got %v", findings)
	}
	r.launch(fmt.Sprintf("findings/%v/remediate", findings.Items[0].ID))
	r.awaitHosts("in_sync", "in_sync")
}

// launch requests a run and waits for its end.
func (r *tutorial) launch(path string) {
	var request struct {
		ID     int
		Status string
	}
	r.call(path, "{}", &request)
	r.await("the end of "+path, func() bool {
		r.call(fmt.Sprint("requests/", request.ID), "", &request)
		return request.Status == "finished"
	})
}

func (r *tutorial) awaitHosts(h1, h2 string) {
	r.await("h1 "+h1+" and h2 "+h2, func() bool {
		var hosts struct {
			Items []struct{ Name, Status string }
		}
		r.call("hosts", "", &hosts)
		status := map[string]string{}
		for _, h := range hosts.Items {
			status[h.Name] = h.Status
		}
		return cmp.Equal(status, map[string]string{"h1": h1, "h2": h2})
	})
}

func (r *tutorial) await(what string, done func() bool) {
	if !testwait.Poll(testwait.Timeout, done) {
		r.t.Fatalf("expected %s; the hosts are %s", what, r.browser.Get(r.server.URL+"/api/v2/hosts").Body)
	}
}

func (r *tutorial) call(path, body string, result any) {
	if err := r.browser.Call(r.server.URL+"/api/v2/"+path, body, result); err != nil {
		r.t.Fatal(err)
	}
}
