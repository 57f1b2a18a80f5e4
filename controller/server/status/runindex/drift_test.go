package runindex_test

import (
	"maps"
	"testing"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/internal/testkit/sample"
)

// key is that of a controller.
const key = "SHA256:0123456789012345678901234567890123456789012"

// TestCheckClassifiesChanges: a check run that would change a host says why the host differs from the project.
func TestCheckClassifiesChanges(t *testing.T) {
	files := map[string]string{"site.yml": "1", "roles/nginx/templates/nginx.conf.j2": "2", "group_vars/db.yml": "3", "host_vars/web2.yml": "4"}
	with := func(path, digest string) map[string]string {
		out := maps.Clone(files)
		out[path] = digest
		if digest == "" {
			delete(out, path)
		}
		return out
	}
	for _, c := range []struct {
		name  string
		check func(r *sample.Run) // how the check run differs from the one that applied the job
		want  map[string]model.HostStatus
	}{
		{"the same", func(*sample.Run) {}, map[string]model.HostStatus{"web1": model.HostDrifted, "web2": model.HostDrifted}},
		{"a template", func(r *sample.Run) { r.Files = with("roles/nginx/templates/nginx.conf.j2", "9") }, map[string]model.HostStatus{"web1": model.HostPending, "web2": model.HostPending}},
		{"a file that check mode did not get to", func(r *sample.Run) { r.Files = with("roles/nginx/templates/nginx.conf.j2", "") }, map[string]model.HostStatus{"web1": model.HostDrifted}},
		{"variables of another group", func(r *sample.Run) { r.Files = with("group_vars/db.yml", "9") }, map[string]model.HostStatus{"web1": model.HostDrifted}},
		{"variables of its group", func(r *sample.Run) { r.Files = with("group_vars/web/new.yml", "9") }, map[string]model.HostStatus{"web1": model.HostPending}},
		{"variables of one host", func(r *sample.Run) { r.Files = with("host_vars/web2.yml", "9") }, map[string]model.HostStatus{"web1": model.HostDrifted, "web2": model.HostPending}},
		{"the inventory", func(r *sample.Run) { r.Variables = map[string]string{"web1": "a", "web2": "b"} }, map[string]model.HostStatus{"web1": model.HostDrifted, "web2": model.HostPending}},
		{"another controller at the same commit", func(r *sample.Run) { r.Key, r.Files = "", nil }, map[string]model.HostStatus{"web1": model.HostDrifted}},
		{"another controller at another commit", func(r *sample.Run) { r.Key, r.Files, r.Commit = "", nil, "3f2a" }, map[string]model.HostStatus{"web1": model.HostPending}},
		{"a task that depends on one that check mode skips", func(r *sample.Run) { r.Tasks[0].Unjudged = "It depends." }, map[string]model.HostStatus{"web1": model.HostUnknown}},
	} {
		t.Run(c.name, func(t *testing.T) {
			f := newFixture(t)
			applied := site(four, nil)
			applied.Key, applied.Files, applied.Commit, applied.Variables = key, files, "1234", map[string]string{"web1": "a", "web2": "a"}
			f.run(applied)
			check := site(four, map[string]sample.Outcome{"web1": changed, "web2": changed})
			check.Check, check.Key, check.Files, check.Commit, check.Variables = true, key, files, "1234", applied.Variables
			c.check(&check)
			f.run(check)
			for name, want := range c.want {
				if h, err := f.Host(t.Context(), name); err != nil || h.State != want {
					t.Errorf("%s is %s, want %s, %v", name, h.State, want, err)
				}
			}
		})
	}
}

// TestDriftOutlastsProjectChange: drift from before a change of the project is not attributed to that change.
func TestDriftOutlastsProjectChange(t *testing.T) {
	f := newFixture(t)
	applied := site(four, nil)
	applied.Key, applied.Files = key, map[string]string{"site.yml": "1"}
	f.run(applied)
	check := site(four, map[string]sample.Outcome{"web1": changed})
	check.Check, check.Key, check.Files = true, key, applied.Files
	f.run(check)
	other := changed
	other.After = "workers 16\n"
	check = site(four, map[string]sample.Outcome{"web1": changed, "web2": changed, "web3": other})
	check.Check, check.Key, check.Files = true, key, map[string]string{"site.yml": "2"}
	f.run(check)
	f.states("after the project changed", model.States{Hosts: 4, InSync: 1, Drifted: 1, Pending: 2})
}

// TestNeverAppliedHostIsNew: a host on which a job was never applied is new, not drifted. So is a host of the inventory that is in no job.
func TestNeverAppliedHostIsNew(t *testing.T) {
	f := newFixture(t)
	f.run(site([]string{"web1"}, nil))
	check := site([]string{"web1", "web2"}, map[string]sample.Outcome{"web2": changed})
	check.Check = true
	f.run(check)
	f.states("a host without a run that applied the job", model.States{Hosts: 2, InSync: 1, New: 1})
	check.Others = []string{"web3"}
	f.run(check)
	f.states("a host that no job ran on", model.States{Hosts: 3, InSync: 1, New: 2})
	check.Others = nil
	f.run(check)
	f.states("without that host in the inventory", model.States{Hosts: 2, InSync: 1, New: 1})
}

func TestCheckThatFailsOnTheSameTaskKeepsFailed(t *testing.T) {
	f := newFixture(t)
	failing := func(check bool, tasks map[string]string) {
		run := sample.Run{Playbook: "site.yml", Hosts: four, Check: check}
		for _, name := range []string{"Install", "Start"} {
			run.Tasks = append(run.Tasks, sample.Task{Name: name, On: func(host string) sample.Outcome {
				if tasks[host] == name {
					return sample.Outcome{Is: record.Failed, Message: "no space"}
				}
				return sample.Outcome{}
			}})
		}
		f.run(run)
	}
	failing(false, map[string]string{"web1": "Start", "web2": "Start"})
	for range 2 {
		failing(true, map[string]string{"web1": "Start", "web2": "Install", "web3": "Start"})
		for name, want := range map[string]model.HostStatus{"web1": model.HostFailed, "web2": model.HostFailed, "web3": model.HostUnknown} {
			if h, err := f.Host(t.Context(), name); err != nil || h.State != want || h.Jobs[0].Findings[0].Message != "no space" {
				t.Fatalf("%s is %+v, %v; want it %s with the message of the failure", name, h, err, want)
			}
		}
	}
	failing(true, nil)
	f.states("after a check that succeeded", model.States{Hosts: 4, InSync: 4})
}

// TestRefreshIsNotDrift: in check mode, apt reports a refresh of its lists as a change.
func TestRefreshIsNotDrift(t *testing.T) {
	refresh := map[string]any{"cache_updated": true}
	install := map[string]any{"cache_updated": true, "stdout": "Inst nginx"}
	run := func(result map[string]any, others map[string]sample.Outcome) sample.Run {
		r := site(four, others)
		apt := func(string) sample.Outcome { return sample.Outcome{Is: record.Changed, Fields: result} }
		r.Tasks = append(r.Tasks, sample.Task{Name: "Packages", Action: "apt", On: apt})
		r.Check, r.Key, r.Files = result != nil, key, map[string]string{"site.yml": "1"}
		return r
	}

	f := newFixture(t)
	f.run(run(nil, nil))
	f.run(run(refresh, map[string]sample.Outcome{"web1": changed}))
	f.states("a refresh and an edit", model.States{Hosts: 4, InSync: 3, Drifted: 1})
	f.run(run(install, nil))
	f.states("a refresh with an installation", model.States{Hosts: 4, Drifted: 4})
	f.run(run(refresh, nil))
	f.states("only a refresh", model.States{Hosts: 4, InSync: 4})
}
