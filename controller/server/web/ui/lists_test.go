package ui_test

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"volant/controller/report/record"
	"volant/internal/testkit/sample"
)

func (s *site) expect(path string, texts ...string) string {
	s.t.Helper()
	page := s.get(path, http.StatusOK)
	for _, text := range texts {
		if !strings.Contains(page, text) {
			s.t.Errorf("%s does not contain %q", path, text)
		}
	}
	return page
}

func TestLongListsAreCountedBeforeTheyAreCut(t *testing.T) {
	s := newSite(t)
	hosts := sample.Names("web", 1001)
	id := s.add(sample.Run{Hosts: hosts, Groups: map[string][]string{"web": hosts[:900]}, Tasks: []sample.Task{{Name: "Install"}}})
	s.expect("/runs/"+id, "Hosts (1,001)", "web: 900 hosts", "others: 101 hosts")
	if page := s.expect("/hosts?text=web", "1 to 100 of 1001", "/hosts?page=2&amp;text=web"); strings.Contains(page, ">web101<") {
		t.Error("the first page of hosts has web101, want it on the second")
	}
	s.expect("/hosts?page=11", ">web1001<", "1001 to 1001 of 1001")
	s.expect("/hosts?page=99", "1001 to 1001 of 1001")
	for _, page := range []string{"0", "-1", "x", "9223372036854775807"} {
		s.get("/hosts?page="+page, http.StatusBadRequest)
	}
	s.expect("/search?q=web", "1 to 20 of 200", "Only the first 200 matches are listed", `href="/hosts?text=web"`)
}

func TestUnfinishedTaskIsNotCountedAsUnchanged(t *testing.T) {
	s := newSite(t)
	dir := string(s.history.Records())
	run, err := sample.Begin(dir, sample.Run{Begun: time.Now(), Hosts: []string{"web1"}, Tasks: []sample.Task{{Name: "a"}, {Name: "b"}, {Name: "c"}, {Name: "d"}}})
	if err != nil {
		t.Fatal(err)
	}
	for run.Step() {
	}
	if err := run.Break(dir); err != nil {
		t.Fatal(err)
	}
	if r, err := s.history.Report(t.Context(), run.ID()); err != nil || r.State != record.StateInterrupted || len(r.Tasks) != 4 {
		t.Fatalf("the run is %+v, %v; want it interrupted in its fourth task", r, err)
	}
	s.expect("/runs/"+run.ID(), "3 tasks ok or skipped")
}

func TestSearchShowsFindingsOfChecksAsWouldChange(t *testing.T) {
	s := newSite(t)
	s.add(sample.Run{Check: true, Hosts: []string{"web1"}, Tasks: []sample.Task{{Name: "Configure", On: func(string) sample.Outcome {
		return sample.Outcome{Is: record.Changed}
	}}}})
	s.expect("/search?q=configure", "Would change")
}

func TestRunSeparatesTheRescuedHostsOfAFailure(t *testing.T) {
	s := newSite(t)
	const id = "20260101-000000-00000001"
	s.add(sample.Run{ID: id, Hosts: []string{"web1", "web2"}, Tasks: []sample.Task{{Name: "Try", On: func(host string) sample.Outcome {
		return sample.Outcome{Is: record.Failed, Message: "busy", Rescued: host == "web2"}
	}}}})
	s.expect("/runs/"+id, "Rescued failures")
}
