package jobruns_test

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"

	"volant/controller/server/setup/settings"
	"volant/internal/testkit/gittest"
	"volant/internal/testkit/testwait"
)

const clientJobs = `defaults: {inventory: hosts}
jobs:
  broken: {playbook: broken.yml, launch: [tags], prompts: {size: {type: number, default: 1}}}
  slow: {playbook: slow.yml, schedules: [{name: yearly, cron: "0 0 1 7 *", zone: UTC}]}
  unchecked: {playbook: unchecked.yml}
  steps: {steps: [unchecked]}
  guarded: {playbook: slow.yml, approve: leads}
  gated: {steps: [guarded]}
`

func TestServerIsOperatedFromTheCommandLine(t *testing.T) {
	const play = "- hosts: localhost\n  gather_facts: false\n  tasks:\n    - "
	f := bareFixture(t)
	writeTree(t, f.project, map[string]string{
		"volant.yml": clientJobs, "hosts": playbooks["hosts"], "slow.yml": playbooks["slow.yml"],
		"broken.yml":    play + "{block: [{name: Try, fail: {msg: busy}}], rescue: [{name: Break, fail: {msg: disk full}}]}\n",
		"unchecked.yml": play + "{command: touch " + f.project + "/touched, check_mode: false}\n",
	})
	repository := gittest.New(t)
	commitFiles(t, repository, map[string]string{
		"volant.yml": "jobs: {site: {playbook: site.yml, inventory: hosts}}\n", "hosts": playbooks["hosts"], "site.yml": play + "debug: {}\n",
	})
	f.with = func(set *settings.Settings) { set.Projects["shop"] = settings.Project{Git: repository.Dir} }
	f.start()
	t.Cleanup(func() { f.stop() })
	if f.database != "" { // for volant serve admin
		writeTree(t, f.dir, map[string]string{"server.yml": fmt.Sprintf("database: %q\nprojects: {infra: {path: %q}}\n", f.database, f.project)})
	}
	ana, api := f.people["ana"], f.address+"/api/v2/"

	testscript.Run(t, testscript.Params{
		Files: []string{"testdata/client.txtar"},
		Setup: func(env *testscript.Env) error {
			env.Setenv("PATH", os.Getenv("VOLANT_BIN")+":"+env.Getenv("PATH"))
			env.Setenv("HOME", env.WorkDir)
			env.Setenv("URL", f.address)
			env.Setenv("DATA", f.dir)
			env.Setenv("PROJECT", f.project)
			for _, scope := range []string{"plan", "admin"} {
				var token struct{ Secret string }
				if err := ana.Call(api+"account/tokens", fmt.Sprintf(`{"name": %q, "scope": %[1]q}`, scope), &token); err != nil {
					return err
				}
				writeTree(t, env.WorkDir, map[string]string{scope + "-token": token.Secret})
			}
			return nil
		},
		Cmds: map[string]func(*testscript.TestScript, bool, []string){
			// capture NAME PATTERN puts a group of the last output into a variable.
			"capture": func(ts *testscript.TestScript, _ bool, args []string) {
				found := regexp.MustCompile("(?m)" + args[1]).FindStringSubmatch(ts.ReadFile("stdout"))
				if found == nil {
					ts.Fatalf("expected the output to match %s", args[1])
				}
				ts.Setenv(args[0], found[1])
			},
			// await PATH TEXT waits until the API's answer has a text. /PATH is a page.
			"await": func(ts *testscript.TestScript, _ bool, args []string) {
				address := api + args[0]
				if strings.HasPrefix(args[0], "/") {
					address = f.address + args[0]
				}
				if !testwait.Poll(testwait.Timeout, func() bool { return strings.Contains(ana.Get(address).Body, args[1]) }) {
					ts.Fatalf("expected %s to have %q", args[0], args[1])
				}
			},
		},
	})
}
