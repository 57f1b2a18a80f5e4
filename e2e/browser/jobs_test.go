package browser

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"volant/e2e/harness"
)

// serve starts `volant serve` on an empty data directory with a server.yml, and takes its
// address and the link for the first login from what it prints.
func serve(t *testing.T, settings string) *Site {
	t.Helper()
	program := browserProgram(t)
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "server.yml"), []byte(settings), 0o600); err != nil {
		t.Fatal(err)
	}
	cmd := harness.ServerCommand(dir, "--listen", "127.0.0.1:0")
	cmd.Env = harness.ServerEnviron(t.TempDir())
	server := harness.StartServer(t, cmd)
	s := &Site{t: t, address: server.URL, first: server.FirstLink()}
	s.browse(program)
	return s
}

// TestApprovedJobRuns goes from an empty server to a run that a second person approved, on the
// payment hosts alone.
func TestApprovedJobRuns(t *testing.T) {
	if os.Getenv("VOLANT_BIN") == "" {
		t.Skip("VOLANT_BIN names no directory with volant")
	}
	project := t.TempDir()
	for name, text := range map[string]string{
		"site.yml":   "- hosts: all\n  gather_facts: false\n  tasks:\n    - {name: Pay, command: 'true'}\n",
		"hosts":      "[payment]\npay1 ansible_connection=local\n[web]\nweb1 ansible_connection=local\n",
		"volant.yml": "jobs:\n  payment: {playbook: site.yml, inventory: hosts, limit: payment, approve: leads, description: The hosts that take money}\n",
	} {
		if err := os.WriteFile(filepath.Join(project, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	s := serve(t, fmt.Sprintf("projects: {infra: {path: %q}}\ngroups: {leads: [ana, ben]}\n", project))
	s.look(1280, "light")
	s.Login()
	s.says("There are no runs yet")
	s.Open("/access")
	s.do(chromedp.SendKeys("form[action='/access/invitations'] input[name=name]", "ben"), chromedp.SetValue("form[action='/access/invitations'] select[name=role]", "operator"))
	s.do(chromedp.Submit("form[action='/access/invitations'] input[name=name]"))
	s.says("/invite/")
	link, err := chromedp.Run(s.Ctx, chromedp.Evaluate[string](`(document.body.innerText + [...document.querySelectorAll("input")].map(i => i.value).join(" ")).match(/\/invite\/[\w-]+/)[0]`))
	if err != nil {
		t.Fatal(err)
	}
	s.click("Jobs")
	s.says("The hosts that take money")
	s.click("payment")
	s.says("has to approve")
	s.click("Run")
	s.says("Awaiting approval")
	s.shows("#approvals:not([hidden])") // not by the requester
	s.says("Playbooks\tsite.yml")
	s.says("Job limit\tpayment")
	request, err := chromedp.Run(s.Ctx, chromedp.Evaluate[string]("location.pathname"))
	if err != nil {
		t.Fatal(err)
	}
	s.Open("/account")
	s.click("Log out")
	s.says("Log in")

	s.Open(link) // Ben's first login
	s.do(chromedp.SendKeys("input[name=password]", "four green kettles"), chromedp.SendKeys("input[name=again]", "four green kettles"))
	s.click("Save and log in")
	s.says("There are no runs yet")
	s.follow("1 to approve", "Awaits your approval")
	s.follow("infra/payment", request)
	s.click("Approve")
	s.says("1 host changed")
	s.says("Pay on pay1")
	s.says("approved by ben")
	if at, err := chromedp.Run(s.Ctx, chromedp.Evaluate[string]("location.pathname")); err != nil || !strings.HasPrefix(at, "/runs/") {
		t.Errorf("the run is shown at %s: %v", at, err)
	}

	s.shows("h1 a[href='/jobs/infra/payment']", "infra/payment")

	// Once more, on a marked host: first there is a preview.
	s.click("Rerun…")
	s.says("before anything runs")
	s.do(chromedp.Click("input[name=on]"))
	s.click("Rerun on selected hosts")
	s.says("Choose Preview to find out")
	s.click("Preview")
	s.says("Apply changes") // as soon as the check has ended
	s.click("Apply changes")
	s.says("the check of")
	s.says("has to approve")

	s.mu.Lock()
	defer s.mu.Unlock()
	for _, p := range s.problems {
		t.Error(p)
	}
}
