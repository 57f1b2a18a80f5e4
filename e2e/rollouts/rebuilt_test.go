package rollouts

import (
	"fmt"
	"testing"

	"volant/e2e/harness"
	"volant/internal/testkit/gittest"
)

// TestWatchNoticesARebuiltSSHHost starts no run after the rebuild.
func TestWatchNoticesARebuiltSSHHost(t *testing.T) {
	l := harness.ParallelHost(t)
	s := &site{t: t, git: gittest.New(t)}
	s.commit(map[string]string{
		"volant.yml": `defaults: {playbook: site.yml, inventory: hosts}
jobs:
  watched: {watch: true, vars: {file: watched}}
  converging: {converge: true, vars: {file: converging}}
`,
		"site.yml": "- {hosts: all, gather_facts: false, tasks: [{copy: {content: managed, dest: '/home/deploy/{{ file }}'}}]}\n",
		"hosts":    read(t, l.Inventory()),
	})
	s.serve(l, "")
	s.sync()
	s.run("watched")
	s.run("converging")
	s.shows("/jobs/infra/watched", "1 host watched")
	s.shows("/api/v2/hosts/h1", `{"name":"h1","status":"in_sync"`)

	rebuild(l, "h1")
	s.awaitText("/api/v2/hosts/h1", `{"job":"infra/watched","status":"new"`)
	l.Eventually("h1", "cat /home/deploy/converging", "managed")
	s.awaitText("/api/v2/hosts/h1", `{"job":"infra/converging","status":"in_sync"`)
	s.awaitText("/api/v2/hosts/h1", `{"name":"h1","status":"new"`)
	if files := l.MustExec("h1", "ls /home/deploy"); files != "converging" {
		t.Errorf("expected only the converging job to change the host, got the files %q", files)
	}
}

// TestWatchedHostIsUnreachableUntilItReturns starts no run after the return.
func TestWatchedHostIsUnreachableUntilItReturns(t *testing.T) {
	l := harness.ParallelHost(t)
	s := &site{t: t, git: gittest.New(t)}
	s.commit(map[string]string{
		"volant.yml": "jobs: {watched: {playbook: site.yml, inventory: hosts, watch: true}}\n",
		"site.yml":   "- {hosts: all, gather_facts: false, tasks: [{copy: {content: managed, dest: /home/deploy/watched}}]}\n",
		"hosts":      read(t, l.Inventory()),
	})
	s.serve(l, "")
	s.sync()
	s.run("watched")
	s.shows("/jobs/infra/watched", "1 host watched")

	powerOff(l, "h1")
	s.awaitText("/api/v2/hosts/h1", `"reasons":["agent_unreachable"]`)
	s.shows("/api/v2/hosts/h1", `{"name":"h1","status":"unreachable"`)
	s.run("watched")
	s.awaitText("/api/v2/hosts/h1", `"reasons":["unreachable"`)

	powerOn(l)
	s.awaitText("/api/v2/hosts/h1", `{"name":"h1","status":"in_sync"`)
}

func TestReleaseDirectoryThatAnUndoRemovesIsNoLongerWatched(t *testing.T) {
	l := harness.ParallelHost(t)
	s := &site{t: t, git: gittest.New(t)}
	release := func(version string) {
		s.commit(map[string]string{
			"volant.yml": "jobs: {site: {playbook: site.yml, inventory: hosts, watch: true}}\n",
			"site.yml":   "- {hosts: all, gather_facts: false, tasks: [{file: {path: /home/deploy/release-" + version + ", state: directory}}]}\n",
			"hosts":      read(t, l.Inventory()),
		})
	}
	release("1")
	s.serve(l, "")
	s.sync()
	s.run("site")
	s.shows("/jobs/infra/site", "1 host watched")
	release("2")
	s.sync()
	s.run("site")

	var host struct {
		Jobs []struct {
			Run string `json:"run_id"`
		}
	}
	s.call("hosts/h1", "", &host)
	var undo struct{ ID int64 }
	s.call("runs/"+host.Jobs[0].Run+"/undo", "{}", &undo)
	s.awaitText(fmt.Sprint("/api/v2/requests/", undo.ID), `"status":"finished"`)
	s.awaitText("/api/v2/hosts/h1", `"reasons":["checked"]`)

	l.MustExec("h1", "rmdir /home/deploy/release-1")
	s.awaitText("/api/v2/hosts/h1", `"reasons":["drift"]`)
	s.awaitText("/api/v2/hosts/h1/watches", `"watched_count":1,`)
}
