package ui_test

import (
	"strings"
	"testing"
	"time"

	"volant/controller/report/record"
	"volant/internal/testkit/sample"
)

func TestStoppedHostsAreNotShownAsOK(t *testing.T) {
	s := newSite(t)
	outcomes := map[string]sample.Outcome{"web2": {Is: record.Failed}}
	run := "/runs/" + s.add(sample.Run{
		Begun: time.Now().Add(-time.Minute), Hosts: []string{"web1", "web2"}, Others: []string{"web3"}, Unfinished: []string{"web1", "web3"},
		Tasks: []sample.Task{{Name: "Verify", On: func(host string) sample.Outcome { return outcomes[host] }}},
	})

	if strings.Contains(s.expect(run, "1 of 3 hosts failed", "1 incomplete", "1 not run", "Hosts (3)"), ">1 ok<") {
		t.Error("expected no host to count as ok")
	}
	s.expect(run+"/hosts?status=incomplete", ">web1<")
	s.expect(run+"/hosts?status=not+run", ">web3<")
	s.expect(run+"/hosts/web1", "Incomplete")
	s.expect(run+"/hosts/web3", "Not run")
	s.expect("/hosts/web1", "Incomplete")
	s.expect("/runs?host=web1", "Incomplete", "3 hosts, 1 failed, 1 incomplete, 1 not run", `aria-label="1 failed, 1 incomplete, 1 not run"`)
	s.expect("/runs.csv", ",error,incomplete,not_run,request,reason\n", ",false,0,0,1,0,,1,1,,\n")
	if n := strings.Count(s.expect(run+"/again", "3 hosts that did not finish"), " checked>"); n != 3 {
		t.Errorf("expected 3 hosts to be selected for a rerun, got %d", n)
	}
}
