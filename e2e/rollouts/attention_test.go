package rollouts

import (
	"fmt"
	"strings"
	"testing"

	"volant/e2e/harness"
	"volant/internal/testkit/gittest"
	"volant/internal/testkit/testwait"
)

// configuredSite serves a project whose job site has some keys and writes a file on one host.
func configuredSite(t *testing.T, keys string) (_ *site, _ *harness.Lab, conf string) {
	t.Helper()
	harness.SystemTier(t)
	t.Parallel()
	l := harness.NewLab(t, "process", "1")
	conf = l.File("hosts/app.conf", "")
	const play = "- {hosts: all, gather_facts: false, tasks: [{name: Configure, %s}]}\n"
	s := &site{t: t, git: gittest.New(t)}
	s.commit(map[string]string{
		"volant.yml": "jobs:\n  site: {playbook: site.yml, inventory: hosts, " + keys + "}\n  banner: {playbook: banner.yml, inventory: hosts}\n",
		"hosts":      read(t, l.Inventory()),
		"site.yml":   fmt.Sprintf(play, "template: {src: app.j2, dest: '"+conf+"'}"),
		"banner.yml": fmt.Sprintf(play, "copy: {content: sale, dest: '"+conf+"'}"),
		"app.j2":     "released\n",
	})
	s.serve(l, "")
	s.sync()
	s.run("site")
	return s, l, conf
}

func TestFleetListsAHostThatAwaitsARelease(t *testing.T) {
	s, l, _ := configuredSite(t, "converge: true")
	s.shows("/", "Nothing needs attention.")
	s.commit(map[string]string{"hosts": "added ansible_connection=local\n" + read(t, l.Inventory())})
	s.sync()
	const advice = "Only an unreleased commit has added. Run the job to release it."
	s.shows("/", advice)
	s.expectOutput("infra/site: "+advice, "status")
	s.run("site")
	s.shows("/", "Nothing needs attention.")
}

func TestDriftIsRepairedAfterAnUndoAndARevert(t *testing.T) {
	s, l, conf := configuredSite(t, "watch: true, remediate: {grace: 0s}")
	path := strings.Replace(s.rollOut("rejected\n"), "pipelines", "requests", 1)
	s.shows(path, `"status":"finished"`)
	var request struct {
		Run string `json:"run_id"`
	}
	s.call(strings.TrimPrefix(path, "/api/v2/"), "", &request)
	s.call("runs/"+request.Run+"/undo", "{}", nil)
	const advice = "Correct or revert it."
	s.shows("/", advice)
	s.shows("/api/v2/hosts/h1", `"undone"`)

	l.File("hosts/app.conf", "edited\n")
	s.commit(map[string]string{"app.j2": "released\n"})
	s.sync()
	testwait.Until(t, "the edit is repaired", func() bool { return read(t, conf) == "released\n" })
	s.shows("/", "Nothing needs attention.")
}

func TestDriftByAnotherJobNamesItsRun(t *testing.T) {
	s, _, _ := configuredSite(t, "watch: true")
	s.shows("/jobs/infra/site", "1 host watched")
	s.run("banner")
	s.shows("/", "of another job")
	s.call("jobs/infra/site/launch", `{"check": true}`, nil)
	s.shows("/api/v2/queue", `"items":[]`)
	s.shows("/", "of another job")
}
