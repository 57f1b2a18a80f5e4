package dispatch

import (
	"encoding/json"
	"fmt"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/storage/osuser"
	"volant/controller/server/work/executor"
	"volant/internal/jobenv"
	"volant/internal/testkit/storetest"
)

// effectiveListings is a System that answers the listings before a rollback from two files of the
// checkout. The file selected names the hosts that the plays select, and the file address has that
// of web1. Without the first, the inventory is empty.
type effectiveListings struct{ executor.System }

func (s effectiveListings) Start(cmd *exec.Cmd, files *osuser.Files) (func() error, error) {
	asksForVariables := func(entry string) bool { return strings.HasPrefix(entry, jobenv.ListVariables+"=") }
	if !slices.ContainsFunc(cmd.Env, asksForVariables) {
		return s.System.Start(cmd, files)
	}

	var l record.Listing
	selected, err := os.ReadFile(filepath.Join(cmd.Dir, "selected"))
	if err == nil {
		address, _ := os.ReadFile(filepath.Join(cmd.Dir, "address")) // it may be missing
		l.Hosts = []string{"web1", "web2"}
		l.Values = record.Values{record.ConnectionPrefix + "ansible_host": {string(address): "0"}}
	}
	hosts := strings.Fields(string(selected))
	text, err := json.Marshal(l)
	if err != nil {
		return nil, err
	}
	fmt.Fprintf(cmd.Stdout, "hosts (%d):\n%s\n%s%s\n", len(hosts), strings.Join(hosts, "\n"), jobenv.ListingMark, text)
	cmd.Process = &os.Process{Pid: math.MaxInt32}
	return func() error { return nil }, files.Close()
}

// releaseOn commits files, and runs the job on some hosts.
func (r *releases) releaseOn(hosts string, files ...string) {
	r.t.Helper()
	r.push("", append(files, "play.yml", "- hosts: all", "inventory/hosts", "web1\nweb2\n", "selected", hosts)...)
	ask(r.ana, r.t, r.Services, model.Options{})
	r.record(r.running(), strings.Fields(hosts), nil)
}

func TestHostThatOnlyTheReplacedRevisionSelectedKeepsItUntilItsHoldEnds(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r := newReleases(t)
		r.releaseOn("web1")
		r.releaseOn("web1 web2")
		r.push("", "selected", "web1")
		ask(r.ana, t, r.Services, model.Options{Check: true}) // after it, the job no longer includes web2
		r.record(r.running(), []string{"web1"}, nil)

		q := r.rollBack("")
		if got := q.Options.Rollback.Unselected; !slices.Equal(got, []string{"web2"}) {
			t.Errorf("expected the rollback to name web2, got %q", got)
		}
		r.record(r.running(), []string{"web1"}, nil)
		must(t, r.History.StoreRevisions(t.Context(), *r.now))
		r.expectRevisions("after the rollback", "released [web1], rejected [web2]")
		host, err := r.History.Host(r.ana, "web2")
		must(t, err)
		if host.State != model.HostPending || host.Departed {
			t.Errorf("expected web2 to have pending changes, got %+v", host.HostLine)
		}
		if rows, err := r.History.Convergences(r.ana, "infra", "", "web2"); len(rows) != 1 || rows[0].State != model.ConvergencePending {
			t.Errorf("expected web2 among the pending hosts, got %+v, %v", rows, err)
		}

		r.push("", "play.yml", "- hosts: all # corrected")
		r.settle()
		r.expectHeld(t, "after a commit", "web2")
		holds, err := r.DB.Holds(t.Context(), "infra", "site")
		must(t, err)
		must(t, r.Holds.Release(r.ana, holds[0].ID, nil))
		r.expectRevisions("after the hold", "released [web1], rejected []")
	})
}

func TestRollbackToAnotherAddressIsRefused(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r := newReleases(t)
		r.releaseOn("web1 web2", "address", "h6")
		r.releaseOn("web1 web2", "address", "h7")
		r.refusesRollback("", "for web1, it would have another ansible_host")

		r.push("rollout: {waves: [1, 100%], on_failure: rollback}", "address", "h8")
		rollout := ask(r.ana, t, r.Services, model.Options{}).ID
		r.plan(nil)
		r.settle()
		r.expect(t, rollout, model.RequestFailed, "another ansible_host for web1")
	})
}
