package browser

import (
	"encoding/json"
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/setup/settings"
	"volant/controller/server/status/revision"
	"volant/controller/server/storage/store"
	"volant/internal/testkit/sample"
)

var overviewJobs = []string{"shop", "base", "database", "firewall", "monitoring", "users"}

// TestFleetFitsOneScreen opens Fleet with 10 healthy hosts, then with problems, and then with
// 10,000 hosts and more of everything than it lists.
func TestFleetFitsOneScreen(t *testing.T) {
	project := t.TempDir()
	writeFiles(t, project, map[string]string{
		"site.yml": "- hosts: all\n", "volant.yml": "defaults: {playbook: site.yml}\njobs: {" + strings.Join(overviewJobs, ": {}, ") + ": {}}\n",
	})
	s := newSiteWith(t, 0, func(set *settings.Settings) {
		set.Projects = map[string]settings.Project{"infra": {Path: project}}
		set.Groups = map[string][]string{"leads": {"ana", "ben"}}
	})
	hosts := sample.Names("web", 10_000)
	for _, job := range overviewJobs {
		s.addRevisions(job, hosts[:10])
		s.addRun(job, hosts[:10], nil)
	}
	s.Login()
	s.expectOneScreen("healthy", "All hosts are in sync.", "infra/users", "version 2.4.0")
	s.savePages("healthy")

	s.addRevisions("shop", hosts[:10], hosts[:2])
	s.addRun("shop", hosts[:10], map[string]sample.Outcome{
		"web1": {Is: record.Failed, Message: "No space left on device"}, "web7": {Is: record.Unreachable, Message: "Connection timed out"},
	})
	run := s.startRun("base", hosts[1:6])
	s.expectOneScreen("troubled", "No space left", "version 2.4.1", "Upgrade packages")
	s.shows("#tab-overview .items .state, .healthy", "Failed", "Unreachable")
	run.Line(&record.Progress{Task: 1, Total: 5, Hosts: "..r.."})
	s.says("finished on 4 of 5 hosts")
	s.says("Waiting for web4")
	s.click("Failed\nConfigure")
	s.holds("the finding on its tab", `document.querySelector("#findings :target").checkVisibility() && !document.querySelector(".tiles").checkVisibility()`)
	s.script("history.back()")
	s.shows(".tabs [aria-current]", "Overview")

	failures := map[string]sample.Outcome{}
	for i, host := range hosts[:300] {
		failures[host] = sample.Outcome{Is: record.Failed, Message: fmt.Sprint("Error ", i%30, strings.Repeat(", and a long explanation", 20))}
	}
	for _, job := range overviewJobs {
		s.addRevisions(job, hosts[:10], hosts[:3], hosts[:2], hosts[:1])
		s.startRun(job, hosts[:10])
	}
	s.addRevisions("shop", hosts, hosts[:1200], hosts[:300])
	s.addRun("shop", hosts, failures)
	s.expectOneScreen("large", "10,000 hosts", "8,800 hosts", "21 more", "4 more in Runs")
	s.expectNoProblems()
	s.savePages("large")
	s.saveChangePages("healthy", project, hosts[:10], false)
	s.saveChangePages("large", project, hosts, true)
}

// savePages writes screenshots of the pages that depend on the size and the health of the fleet,
// if -screenshots is given. TestEveryPage has those of a troubled fleet.
func (s *Site) savePages(fleet string) {
	s.t.Helper()
	if *screenshots == "" || !regexp.MustCompile(*onlyPages).MatchString(fleet) {
		return
	}
	s.Open("/runs?job=infra/shop")
	run := s.collect("td.name > a", "e.pathname")[0]
	for _, path := range []string{run, "/runs", "/", "/jobs/infra/shop", "/hosts/web1", run + "/hosts", "/search?q=web"} {
		s.Open(path)
		s.evaluate(freezeScript)
		s.saveTabs(fleet + strings.Replace(path, run, "/run", 1))
	}
	s.Open("/")
}

func (s *Site) expectOneScreen(name string, texts ...string) {
	s.t.Helper()
	for _, text := range texts {
		s.says(text)
	}
	s.saveViews("fleet " + name)
	for _, width := range []int64{390, 1440} {
		s.look(width, "light")
		if faults := s.evaluate(layoutScript); faults != "" {
			s.t.Errorf("%s, %d pixels: expected no layout fault, got:\n%s", name, width, faults)
		}
	}
	if height := s.script("document.documentElement.scrollHeight"); height != "900" {
		s.t.Errorf("%s: expected Fleet to fit 900 pixels, got %s", name, height)
	}
}

func (s *Site) addRun(job string, hosts []string, outcomes map[string]sample.Outcome) {
	s.t.Helper()
	task := sample.Task{Name: "Configure " + job, On: func(host string) sample.Outcome { return outcomes[host] }}
	if _, err := sample.Write(s.Records, sample.Run{Job: "infra/" + job, Hosts: hosts, Tasks: []sample.Task{task}}); err != nil {
		s.t.Fatal(err)
	}
}

// startRun starts a run that stays in its first task until the test ends.
func (s *Site) startRun(job string, hosts []string) *sample.ActiveRun {
	s.t.Helper()
	run, err := sample.Begin(s.Records, sample.Run{Job: "infra/" + job, Hosts: hosts})
	if err != nil {
		s.t.Fatal(err)
	}
	s.t.Cleanup(func() {
		if err := run.End(); err != nil {
			s.t.Error(err)
		}
	})
	run.Line(&record.Task{ID: 1, Name: "Upgrade packages", Action: "command"})
	return run
}

// addRevisions stores a release of a job on the first list of hosts, and a candidate on each other.
func (s *Site) addRevisions(job string, hosts ...[]string) {
	s.t.Helper()
	s.updateDatabase(func(tx *store.Tx) error {
		journal := revision.Journal{Final: 1000}
		for i, applied := range hosts {
			spec := model.RunSpec{Project: "infra", Job: job, Content: model.Content{Directory: job}}
			if err := json.Unmarshal(fmt.Appendf(nil, `{"prompts": {"version": {"value": "2.4.%d"}}}`, i), &spec.Definition); err != nil {
				return err
			}
			q := &model.Request{RunSpec: spec, State: model.RequestFinished, Requested: time.Now()}
			if err := tx.AddRequest(s.t.Context(), q); err != nil {
				return err
			}
			journal.Events = append(journal.Events, revision.Event{Request: q.ID, Started: q.Requested, Revision: revision.ID(spec), Applied: applied})
		}
		journal.Events[0].Verdict = revision.Released
		return tx.SaveRevisionJournal(s.t.Context(), "infra", job, journal)
	})
}
