package pages_test

import (
	"crypto/ed25519"
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/status/runindex"
	"volant/controller/server/storage/datadir"
	"volant/controller/server/storage/store"
	"volant/internal/testkit/sample"
)

const (
	fleetProject = "infra"
	sliceSize    = 5000
)

// company is an inventory. Each host is in the groups of its role, its region and its stage.
type company struct {
	hosts  []string
	number map[string]int
	groups map[string][]string
}

func newCompany(size int) *company {
	c := &company{number: map[string]int{}, groups: map[string][]string{}}
	for i := range size {
		groups := groupsOf(i)
		name := fmt.Sprintf("%s%d.%s.example.com", groups[0], i, groups[1])
		c.hosts, c.number[name] = append(c.hosts, name), i
		for _, group := range groups {
			c.groups[group] = append(c.groups[group], name)
		}
	}
	slices.Sort(c.hosts) // as in the inventory of enrolled hosts
	return c
}

func groupsOf(host int) []string {
	roles := []string{"web", "web", "web", "web", "web", "web", "worker", "worker", "cache", "db"}
	stage := "production"
	if host%11 == 0 {
		stage = "staging"
	}
	return []string{roles[host%len(roles)], fmt.Sprint("region", host%23), stage}
}

// fleetJobs has the group of each job.
var fleetJobs = map[string]string{"base": "all", "patch": "all", "nginx": "web", "postgres": "db"}

func (c *company) hostsOf(job string) []string {
	if fleetJobs[job] == "all" {
		return c.hosts
	}
	return c.groups[fleetJobs[job]]
}

// pass is a request that runs a job on all its hosts.
type pass struct {
	job   string
	check bool
	ago   time.Duration
}

var fleetPasses = []pass{
	{"base", false, 72 * time.Hour},
	{"nginx", false, 70 * time.Hour},
	{"postgres", false, 68 * time.Hour},
	{"patch", false, 20 * time.Hour},
	{"base", true, 3 * time.Hour},
	{"nginx", true, 2 * time.Hour},
	{"postgres", true, time.Hour},
}

// tasks returns what a pass finds. In a check, 3 % of the hosts have drifted and 1 % are
// unreachable. The job patch fails on 0.5 %.
func (c *company) tasks(p pass) []sample.Task {
	return []sample.Task{
		{Name: p.job + " : Install packages", On: func(host string) sample.Outcome {
			switch i := c.number[host]; {
			case p.check && i%101 == 7:
				return sample.Outcome{Is: record.Unreachable, Message: "The agent is not connected."}
			case p.job == "patch" && i%199 == 5:
				return sample.Outcome{Is: record.Failed, Message: fmt.Sprint("No space left on device /dev/sda", i%4)}
			}
			return sample.Outcome{}
		}},
		{Name: p.job + " : Configure", On: func(host string) sample.Outcome {
			if i := c.number[host]; p.check && i%33 == len(p.job) {
				return sample.Outcome{Is: record.Changed, File: "/etc/" + p.job + ".conf", Before: fmt.Sprintf("limit %d\n", i%5), After: "limit 10\n"}
			}
			return sample.Outcome{}
		}},
	}
}

// run returns a run of a pass on some hosts. Like a real one, it lists the whole inventory.
func (c *company) run(p pass, hosts []string, begun time.Time) sample.Run {
	return sample.Run{
		Begun: begun, Job: fleetProject + "/" + p.job, Playbook: p.job + ".yml", Inventory: datadir.Enrolled, Check: p.check, Limit: "@hosts",
		Hosts: hosts, AllHosts: c.hosts, Groups: c.groups, Tasks: c.tasks(p), Commit: strings.Repeat("c0de", 10),
	}
}

func (c *company) facts(host string) map[string]string {
	i := c.number[host]
	return map[string]string{"distribution": "Debian", "distribution_version": fmt.Sprint(12+i%2, ".1"), "kernel": fmt.Sprint("6.12.", i%7)}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// filler writes to a data directory with the functions that a server uses. It runs no playbook.
type filler struct {
	*company
	t       *testing.T
	db      *store.DB
	history *runindex.History
}

// fill creates the data directory of a server on SQLite.
func (c *company) fill(t *testing.T, dir string) {
	t.Helper()
	records := filepath.Join(dir, datadir.Records)
	must(t, os.MkdirAll(records, 0o700))
	db, err := store.Open(t.Context(), filepath.Join(dir, datadir.Database))
	must(t, err)
	f := &filler{c, t, db, runindex.New(db, record.Dir(records))}

	f.enroll()
	for _, p := range fleetPasses {
		f.runSliced(p)
	}
	must(t, f.history.StoreRevisions(t.Context(), time.Now()))
	must(t, db.Close())
}

func (f *filler) enroll() {
	ctx, at := f.t.Context(), time.Now().AddDate(0, 0, -4)
	must(f.t, f.db.Update(ctx, func(tx *store.Tx) error {
		link := &model.Enrollment{Hosts: 1, Project: fleetProject, Who: "root", Created: at, Expires: at.AddDate(1, 0, 0)}
		if err := tx.AddEnrollment(ctx, "digest", link); err != nil {
			return err
		}
		for _, name := range f.hosts {
			i, key := f.number[name], sha256.Sum256([]byte(name))
			err := tx.AddEnrolledHost(ctx, model.EnrolledHost{
				Name: name, Agent: ed25519.PublicKey(key[:]), Groups: groupsOf(i), Project: fleetProject, Link: link.ID, Seen: at,
				Address: fmt.Sprintf("10.%d.%d.%d", i>>16, (i>>8)&255, i&255), Release: "0.6.0", System: "linux/amd64", User: "root",
			})
			if err != nil {
				return err
			}
		}
		return nil
	}))
}

// runSliced stores a request with its pipeline, and the request and the run of each slice.
func (f *filler) runSliced(p pass) {
	ctx, begun, hosts := f.t.Context(), time.Now().Add(-p.ago), f.hostsOf(p.job)
	count := (len(hosts) + sliceSize - 1) / sliceSize
	spec := model.RunSpec{
		Project: fleetProject, Job: p.job, Content: model.Content{Directory: "c0de"}, Requester: model.Trigger(model.BySchedule),
		Definition: &model.Definition{Playbooks: []string{p.job + ".yml"}, Inventories: []string{"volant.enrolled"}, Slices: max(2, count)},
		Options:    model.Options{Check: p.check},
	}
	parent := f.addRequest(spec, begun, "")
	pipeline := &model.Pipeline{
		ID: parent.ID, Project: fleetProject, Job: p.job, Kind: model.PipelineSlices, State: model.PipelineSucceeded,
		Check: p.check, Complete: true, Started: begun, Finished: begun.Add(time.Hour / 2),
	}

	for n := range count {
		stage := model.Stage{Kind: model.StageSlice, Name: fmt.Sprintf("Slice %d of %d", n+1, count), State: model.StageSucceeded}
		for i := n; i < len(hosts); i += count {
			stage.Hosts = append(stage.Hosts, hosts[i])
		}
		run := f.run(p, stage.Hosts, begun.Add(time.Duration(n)*time.Second))
		run.ID = fmt.Sprintf("%s-%08x", run.Begun.UTC().Format("20060102-150405"), n)
		if p == fleetPasses[0] {
			run.Facts = f.facts
		}
		spec.Options.Hosts, spec.Options.Parent = stage.Hosts, &model.Parent{Pipeline: parent.ID, Stage: n, Kind: model.StageSlice}
		run.Request = f.addRequest(spec, run.Begun, run.ID).ID
		_, err := sample.Write(string(f.history.Records()), run)
		must(f.t, err)
		must(f.t, f.history.Add(ctx, run.ID))

		stage.Attempts = []model.Attempt{{Request: run.Request, Run: run.ID}}
		if p.check || p.job == "patch" {
			stage.State, pipeline.State = model.StageFailed, model.PipelineFailed
		}
		pipeline.Stages = append(pipeline.Stages, stage)
	}

	must(f.t, f.db.Update(ctx, func(tx *store.Tx) error {
		if err := tx.UpdatePipeline(ctx, nil, pipeline); err != nil {
			return err
		}
		if pipeline.State == model.PipelineSucceeded {
			return tx.SaveCompleteSlices(ctx, pipeline)
		}
		failed := *parent
		failed.State, failed.Cause = model.RequestFailed, model.CausePipelineFailed
		return tx.UpdateRequest(ctx, parent, &failed)
	}))
}

// addRequest stores a finished request.
func (f *filler) addRequest(spec model.RunSpec, begun time.Time, run string) *model.Request {
	ctx := f.t.Context()
	q := &model.Request{RunSpec: spec, State: model.RequestQueued, Requested: begun, Attempt: 1}
	var finished model.Request
	must(f.t, f.db.Update(ctx, func(tx *store.Tx) error {
		if err := tx.AddRequest(ctx, q); err != nil {
			return err
		}
		finished = *q
		finished.State, finished.Started, finished.Run = model.RequestFinished, begun, run
		return tx.UpdateRequest(ctx, q, &finished)
	}))
	return &finished
}
