package browser

import (
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"volant/controller/report/record"
	"volant/controller/server/setup/settings"
	"volant/e2e/harness"
	"volant/internal/testkit/sample"
)

func TestFleetUpdatesAroundAnOpenForm(t *testing.T) {
	harness.SystemTier(t)
	s := newSiteWith(t, 0, func(*settings.Settings) {})
	s.Login()
	started := time.Now().Add(-time.Hour)
	fail := func(job, message string, hosts int) {
		t.Helper()
		outcome := sample.Outcome{Is: record.Failed, Message: message}
		if message == "" {
			outcome.Is = record.OK
		}
		started = started.Add(time.Minute)
		task := sample.Task{Name: "Configure " + job, On: func(string) sample.Outcome { return outcome }}
		if _, err := sample.Write(s.Records, sample.Run{Begun: started, Job: "infra/" + job, Hosts: sample.Names(job, hosts), Tasks: []sample.Task{task}}); err != nil {
			t.Fatal(err)
		}
	}
	fail("web", "no space", 2)
	s.says("no space")
	s.click("Needs attention")
	s.says("Acknowledge or silence")
	s.click("Acknowledge or silence")
	s.do(chromedp.SendKeys("input[name=reason]", "disk ordered"))
	const typing = `document.activeElement.value === "disk ordered" && document.activeElement.checkVisibility() && document.activeElement.closest("li").innerText.includes("infra/web")`

	fail("db", "no memory", 1000) // it is listed first
	s.says("no memory")
	s.holds("the focus and the text to stay above a new finding", typing)
	fail("db", "no memory", 1) // the findings change places
	fail("web", "read-only", 2)
	s.says("read-only")
	s.holds("the focus and the text to stay in a finding that changes", typing)
	s.script("document.activeElement.blur()")
	fail("db", "", 1000)
	s.holds("the cleared finding to go", `!document.body.innerText.includes("no memory")`)
	s.holds("the text to stay without the focus", `document.querySelector("input[name=reason]").value === "disk ordered"`)
	s.expectNoProblems()
}
