package browser

import (
	"fmt"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
)

// TestLogOfRoles reads the logs of real runs of public roles.
func TestLogOfRoles(t *testing.T) {
	s, fleet := NewFleetSite(t)
	run := "/runs/" + fleet.Failed
	config, failed := fmt.Sprintf("fold(%q)", fleet.ConfigTask), fmt.Sprintf("fold(%q)", fleet.FailedTask)
	s.Open(run)
	s.click("Details")
	s.holds("the failed task, open and linked", failed+`.open && `+failed+`.matches(":target")`)
	s.says(fleet.FailedMessage)
	s.holds("the change to be open", config+`.open`)
	s.holds("an unchanged task to be closed", `window.quiet = [...document.querySelectorAll(".log-task:not([open])")]
		.find(f => f.querySelector(".log-counts").textContent.trim().startsWith("3 ok"))`)
	s.script(`quiet.firstElementChild.click()`)
	s.holds("hosts with the same result in one row", `quiet.open && quiet.querySelector(".log-who").querySelectorAll("a").length === 3`)
	s.holds("relative paths", `[...document.querySelectorAll(".log-source")].every(p => !p.textContent.startsWith("/"))`)

	s.Open(run + "/log?result=failed")
	s.holds("the failed task alone", `document.querySelectorAll(".log-task").length === 1 && `+failed)
	s.Open(run + "/log?host=web2")
	s.holds("web2 alone", config+` && !`+failed+` && ![...document.querySelectorAll(".log-who a")].some(a => a.textContent === "web1")`)
	if file := s.download(); !strings.Contains(file, fleet.ConfigTask) || !strings.Contains(file, "PLAY RECAP") {
		t.Errorf("expected the whole log as a file:\n%s", file)
	}

	s.Open("/runs/" + fleet.DriftCheck)
	s.says("Would change")
	s.click("Log")
	s.says("would change: web1")
	s.says("unreachable: web3")
	s.holds("the change with its diff", config+`.open && `+config+`.querySelector(".add").textContent.includes("worker_connections")`)
	link := s.script(`document.querySelector(".log-line:has(.add) a").href`)
	s.Open("/runs")
	s.do(chromedp.Navigate(link))
	s.holds("the linked line of the diff", `document.querySelector(":target .add").checkVisibility()`)

	s.Open("/runs/" + fleet.DriftCheck + "/log?q=WORKER_CONNECTIONS")
	s.holds("the match in the diff", config+`.querySelector("mark") && !`+failed)
	s.expectNoProblems()
}
