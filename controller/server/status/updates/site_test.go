package updates_test

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"volant/controller/project/yamlfile"
	"volant/controller/report/record"
	"volant/controller/server/setup/jobs"
	"volant/controller/server/status/runindex"
	"volant/controller/server/status/updates"
	"volant/internal/testkit/sample"
	"volant/internal/testkit/storetest"
)

// projects has the jobs of each project.
type projects map[string][]*jobs.Job

func (p projects) Names() []string                      { return slices.Sorted(maps.Keys(p)) }
func (p projects) KnownJobs(project string) []*jobs.Job { return p[project] }

// job returns a job that collects updates, and whose answers are valid for ten days.
func job(name, inventory string) *jobs.Job {
	return &jobs.Job{
		Name: name, Playbook: []yamlfile.At[string]{{Value: "site.yml"}}, Inventory: []yamlfile.At[string]{{Value: inventory}},
		Updates: jobs.Updates{On: true, MaxAge: yamlfile.Duration(10 * day)},
	}
}

const day = 24 * time.Hour

type host = sample.HostUpdates

// site is an index of records, with the jobs infra/patch and infra/audit on one inventory, and
// shop/site.
type site struct {
	*updates.Service
	t        *testing.T
	projects projects
	history  *runindex.History
	records  string
	now      time.Time
}

func newSite(t *testing.T) *site {
	t.Helper()
	dir := t.TempDir()
	db, err := storetest.Open(t, filepath.Join(dir, "volant.db"))
	check(t, err)
	t.Cleanup(func() { check(t, db.Close()) })
	s := &site{t: t, records: filepath.Join(dir, "records"), now: time.Now().Truncate(time.Second)}
	check(t, os.Mkdir(s.records, 0o700))
	s.projects = projects{"infra": {job("audit", "hosts"), job("patch", "hosts")}, "shop": {job("site", "hosts")}}
	s.Service, s.history = &updates.Service{DB: db, Projects: s.projects}, runindex.New(db, record.Dir(s.records))
	return s
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// run returns a run on all hosts of a job that has asked them some days ago.
func (s *site) run(job string, daysAgo int, hosts ...host) sample.Run {
	begun := s.now.Add(-time.Duration(daysAgo) * day)
	run := sample.Run{Job: job, Begun: begun, Tasks: []sample.Task{{Name: "Ping"}}, Lines: sample.Updates(begun, true, hosts...)}
	run.ID = fmt.Sprintf("%s-%08x", begun.UTC().Format("20060102-150405"), len(job)<<8|int(job[len(job)-1]))
	for _, h := range hosts {
		run.Hosts = append(run.Hosts, h.Host)
	}
	return run
}

func (s *site) index(run sample.Run) {
	s.t.Helper()
	id, err := sample.Write(s.records, run)
	check(s.t, err)
	check(s.t, s.history.Add(s.t.Context(), id))
}

func (s *site) ask(job string, daysAgo int, hosts ...host) {
	s.t.Helper()
	s.index(s.run(job, daysAgo, hosts...))
}

func (s *site) fleet() *updates.Fleet {
	s.t.Helper()
	f, err := s.Fleet(s.t.Context())
	check(s.t, err)
	return f
}

// wantUpdates compares the updates of the fleet, each as PACKAGE VERSION [security] HOSTS DAYSd.
func (s *site) wantUpdates(want ...string) {
	s.t.Helper()
	var got []string
	for _, u := range updates.Group(s.fleet().Hosts) {
		kind := map[bool]string{true: " security"}[u.Security]
		if u.SecurityUnknown {
			kind = " unknown"
		}
		got = append(got, fmt.Sprintf("%s %s%s %d %dd", u.Package, u.Version, kind, u.Hosts, s.now.Sub(u.Since)/day))
	}
	if !slices.Equal(got, want) {
		s.t.Errorf("updates: got %q, want %q", got, want)
	}
}

// wantHosts compares the hosts of the fleet, each as NAME [STATUS...] REASONS.
func (s *site) wantHosts(want ...string) {
	s.t.Helper()
	var got []string
	for _, h := range s.fleet().Hosts {
		got = append(got, strings.TrimSpace(fmt.Sprintf("%s %v %s", h.Name, h.Statuses(), strings.Join(h.Reasons(), "; "))))
	}
	if !slices.Equal(got, want) {
		s.t.Errorf("hosts: got %q, want %q", got, want)
	}
}

// lacks returns a host with an update of openssl.
func lacks(name, installed, version string, security bool) host {
	return host{Host: name, Updates: []record.Update{{Package: "openssl", Installed: installed, Version: version, Security: security}}}
}
