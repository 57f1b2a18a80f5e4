package requests_test

import (
	"errors"
	"fmt"
	"math"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"volant/controller/server/model"
	"volant/controller/server/storage/osuser"
	"volant/controller/server/work/executor"
	"volant/controller/server/work/requests"
	"volant/internal/testkit/storetest"
	"volant/internal/testkit/worktest"
)

// threeHosts is a System whose inventory has web1 to web3 at every commit.
type threeHosts struct{ executor.System }

func (s threeHosts) Start(cmd *exec.Cmd, files *osuser.Files) (func() error, error) {
	if !slices.Contains(cmd.Args, "--graph") {
		return s.System.Start(cmd, files)
	}
	fmt.Fprint(cmd.Stdout, "@all:\n  |--@ungrouped:\n  |  |--web1\n  |  |--web2\n  |  |--web3\n")
	cmd.Process = &os.Process{Pid: math.MaxInt32}
	return func() error { return nil }, files.Close()
}

func expectWarning(r *worktest.Releases, q *model.Request, text string) {
	r.T.Helper()
	warnings, err := r.Requests.Rollbacks().Warnings(r.Ana, q)
	if len(warnings) != 1 || !strings.Contains(warnings[0], text) {
		r.T.Errorf("expected the warning %q, got %q, %v", text, warnings, err)
	}
}

func TestRollbackKeepsTheVariablesOfHostsThatADynamicInventoryGainedLater(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r := worktest.NewReleases(t)
		r.Executor.System = threeHosts{r.Executor.System}
		r.Push("", "play.yml", "- hosts: all", "inventory/cloud.yml", "plugin: cloud")
		r.RunJob()
		r.Push("", "inventory/host_vars/web1.yml", "port: 1", "inventory/host_vars/web3.yml", "port: 3", "inventory/group_vars/all.yml", "port: 0")
		r.RunJob()

		q := r.RollBack("")
		expectFiles(r, q.RunSpec, "inventory/host_vars/web1.yml", "", "inventory/host_vars/web3.yml", "port: 3", "inventory/group_vars/all.yml", "")
		expectWarning(r, q, "are not rolled back: web3.")
	})
}

func TestRollbackIsRefusedIfItIsNotTheOneThatWasShown(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r := worktest.NewReleases(t)
		good := r.Release("1")
		r.Release("2")
		rb := r.Requests.Rollbacks()
		form := func() requests.RollbackOptions {
			s, err := rb.RollbackSpec(r.Ana, "infra", "site", good)
			must(t, err)
			preview, err := rb.Preview(r.Ana, s)
			must(t, err)
			return requests.RollbackOptions{Shown: preview.Shown}
		}

		stale := form()
		r.Release("3")
		if _, err := rb.RollBack(r.Ana, "infra", "site", good, stale, ""); !errors.As(err, new(*model.PreviewError)) {
			t.Errorf("expected the earlier form to be refused, got %v", err)
		}
		_, err := rb.RollBack(r.Ana, "infra", "site", good, form(), "")
		must(t, err)
	})
}

func TestRollbackNamesOtherJobsThatReleasedTheRejectedCommit(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r := worktest.NewReleases(t)
		release := func(job string) {
			_, err := r.Requests.Submit(r.Ana, "infra", job, model.Options{}, "")
			must(t, err)
			r.Record(r.Running(), worktest.BothHosts, nil)
		}
		const others = "}\n  db: {playbook: play.yml, inventory: inventory}\n  lb: {playbook: play.yml, inventory: inventory"
		r.Push(others, "play.yml", "- hosts: all # 1", "inventory/hosts", "web1\nweb2\n")
		release("site")
		release("db")
		r.Push(others, "play.yml", "- hosts: all # 2")
		release("site")
		release("lb")
		expectWarning(r, r.RollBack(""), "and keep it: infra/lb.")
	})
}
