package browser

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"

	"volant/controller/server/setup/settings"
	"volant/e2e/harness"
	"volant/internal/testkit/testwait"
)

// holds waits until the page has run its scripts and a JavaScript expression is true. fold(NAME) is the fold of a task.
func (s *Site) holds(what, expression string) {
	s.t.Helper()
	script := `(() => { const fold = name => [...document.querySelectorAll(".log-task")].find(f => f.querySelector(".log-name").textContent.includes(name))
		return document.readyState === "complete" && Boolean(` + expression + `) })()`
	var err error
	if !testwait.Poll(testwait.Timeout, func() (ok bool) {
		ok, err = chromedp.Run(s.Ctx, chromedp.Evaluate[bool](script))
		return ok
	}) {
		s.t.Fatalf("expected %s (%v):\n%.6000s", what, err, s.script("location.href + '\\n' + document.body.innerText"))
	}
}

func (s *Site) script(expression string) string {
	s.t.Helper()
	return s.evaluate("String(" + expression + ")")
}

// download returns the file behind the button Download.
func (s *Site) download() string {
	s.t.Helper()
	s.script(`fetch(document.querySelector("a[download]").href).then(async r => { window.file = r.headers.get("Content-Disposition") + "\n" + await r.text() })`)
	s.holds("a download", "window.file")
	return s.script("window.file")
}

// runJob starts a job of the project infra and returns the path of its run.
func (s *Site) runJob(job string) string {
	s.t.Helper()
	s.Open("/jobs/infra/" + job)
	s.script(`document.querySelector("button[value=run]").click()`)
	s.holds("the page of the run", `document.getElementById("run-head")`)
	return s.script("location.pathname")
}

func TestLog(t *testing.T) {
	if os.Getenv("VOLANT_BIN") == "" {
		t.Skip("VOLANT_BIN names no directory with volant")
	}
	project := t.TempDir()
	if err := os.CopyFS(project, os.DirFS("testdata/log")); err != nil {
		t.Fatal(err)
	}
	s := newSiteWith(t, 0, func(set *settings.Settings) { set.Projects = map[string]settings.Project{"infra": {Path: project}} })
	s.look(1400, "light")
	s.Login()
	proceed := func(gate string) { harness.Must(t, nil, "touch", filepath.Join(project, gate)) }
	t.Cleanup(func() { proceed("first"); proceed("second") })
	run := s.runJob("site")
	s.says("finished on")
	s.says("Waiting for web1")
	s.says("Hosts (3)")
	s.holds("no full bar while the run goes on", `!document.querySelector(".bar")`)
	s.click("Log")
	s.holds("the first gate", `fold("First gate")`)

	// Folds, groups and text.
	s.holds("an unchanged task to be closed", `!fold("Ping").open && fold("Ping").textContent.includes("3 ok")`)
	s.says("ok: web1, web2, db1")
	s.says("<script>alert(1)</script>")
	s.holds("equal diffs in one row", `fold("Configure").querySelectorAll(".log-row").length === 1 && fold("Configure").innerText.includes("+workers 8")`)
	s.says("(item=beta)")
	s.click("Show all 80 lines")
	s.holds("the whole output", `fold("Count").querySelectorAll(".log-line").length === 81`)
	link := s.script(`document.querySelector(".log-line[id$='-70'] a").href`)

	// An update keeps folds, loaded output and the scroll position.
	s.click("app : Ping")
	s.click("app : Greet")
	s.script(`(scrollTo(0, 700), window.line = document.querySelector(".log-line[id$='-70']"), window.before = line.getBoundingClientRect().top)`)
	proceed("first")
	s.holds("the second gate", `fold("Second gate")`)
	s.holds("folds as the reader left them", `fold("Ping").open && !fold("Greet").open`)
	s.holds("the same position", `line.isConnected && Math.abs(line.getBoundingClientRect().top - before) < 2`)

	s.click("Follow")
	proceed("second")
	s.says("1 of 3 hosts failed")
	s.holds("the end of the log on the screen", `document.getElementById("recap1").getBoundingClientRect().bottom <= innerHeight`)
	for _, text := range []string{"3 rescued", "3 ignored", "Handler: app : Restart", "no disk on db1", "(exit code 3)", "rescued=1 ignored=1", "no_log", "roles/app/tasks/main.yml:"} {
		s.says(text)
	}
	s.holds("a warning", `fold("Warn").open && fold("Warn").querySelector(".warning")`)
	s.click("Summary")
	s.says("Rescued failures")
	for _, path := range []string{"", "/log", "/log?q=marmalade", "/timing", "/hosts", "/hosts/db1", "/tasks/3"} {
		s.Open(run + path)
		if page := s.script(`document.querySelector("main").textContent`); strings.Contains(page, project) || strings.Contains(page, "marmalade") {
			t.Errorf("%s has the directory of the project or a secret, expected neither:\n%s", path, strings.Join(strings.Fields(page), " "))
		}
	}

	// The link from the running log still leads to its line, also without the query.
	for _, address := range []string{link, s.address + run + "/log" + link[strings.Index(link, "#"):]} {
		s.Open("/runs")
		s.do(chromedp.Navigate(address))
		s.holds("the linked line on the screen", `document.querySelector(":target").lastChild.textContent === "70" &&
			document.querySelector(":target").getBoundingClientRect().top < innerHeight`)
	}

	s.Open(run + "/log")
	s.do(chromedp.SendKeys("#log-tools input[name=q]", "NO DISK\r"))
	s.holds("one task with a marked match", `document.querySelectorAll(".log-task").length === 1 && fold("Check the disk").querySelector("mark")`)
	s.click("Clear")
	s.holds("all tasks", `fold("Ping")`)
	s.do(chromedp.SetValue("#log-tools select", "rescued"))
	s.holds("the rescued task alone", `document.querySelectorAll(".log-task").length === 1 && fold("Try")`)
	s.Open(run + "/log")
	s.do(chromedp.SendKeys("#log-tools input[name=host]", "web\r"))
	const runWarning = "These handlers are still due on db1: app : Restart."
	s.says(runWarning)
	s.holds("the group web alone", `fold("Ping").textContent.includes("2 ok") &&
		!document.getElementById("log").textContent.replace("`+runWarning+`", "").includes("db1")`)
	if file := s.download(); !strings.HasPrefix(file, "attachment") || !strings.Contains(file, "PLAY RECAP") || strings.Contains(file, "marmalade") {
		t.Errorf("expected the whole log as a file, without the secret:\n%s", file)
	}

	s.do(command(emulation.SetScriptExecutionDisabled, emulation.SetScriptExecutionDisabledParams{Value: true}))
	s.do(chromedp.Navigate(link))
	s.holds("the linked line without scripts", `document.querySelector(":target").checkVisibility()`)
	s.do(command(emulation.SetScriptExecutionDisabled, emulation.SetScriptExecutionDisabledParams{}))

	// An error before the first task.
	s.Open(s.runJob("broken") + "/log")
	s.says("Origin: broken.yml:")
	if file := s.download(); !strings.Contains(file, "no_such_role") {
		t.Errorf("expected the error in the file:\n%s", file)
	}

	// An ad hoc command from a terminal.
	harness.Must(t, append(harness.ServerEnviron(t.TempDir()), "VOLANT_STATE_DIR="+filepath.Dir(s.Records)),
		filepath.Join(os.Getenv("VOLANT_BIN"), "volant"), "adhoc", "-i", filepath.Join(project, "hosts"), "web", "-m", "ping")
	files, _ := filepath.Glob(filepath.Join(s.Records, "*.zst")) // the pattern is valid
	var logs strings.Builder
	for _, file := range files {
		s.Open(fmt.Sprintf("/runs/%s/log", strings.TrimSuffix(filepath.Base(file), ".jsonl.zst")))
		logs.WriteString(s.script("document.body.innerText"))
	}
	if !strings.Contains(logs.String(), `"ping": "pong"`) {
		t.Errorf("expected the result of the ad hoc command in one of the logs:\n%s", &logs)
	}
	s.expectNoProblems()
}
