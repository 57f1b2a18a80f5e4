package runindex_test

import (
	"errors"
	"testing"
	"time"

	"volant/controller/report/record"
	"volant/internal/testkit/sample"
)

// firstPlaybookOnly returns a run at a commit that web2's failure ends before app.yml.
func firstPlaybookOnly(commit string) sample.Run {
	r := atCommit(commit, map[string]string{"site.yml": "1", "app.yml": "1"})
	r.Hosts, r.Inputs, r.Lines = []string{"web1", "web2"}, map[string]string{"motd": "0", "m1": "0"}, []record.Line{&record.NoHosts{Left: true}}
	r.Tasks = []sample.Task{{Name: "motd", On: func(host string) sample.Outcome { return map[string]sample.Outcome{"web2": failed}[host] }}}
	return r
}

func TestRunThatEndsEarlySaysNothingAboutLaterTasks(t *testing.T) {
	before := map[string]string{"site.yml": "1", "app.yml": "1", "conf.j2": "1"}
	check := func(commit string, files map[string]string, task, input string) sample.Run {
		return atCommit(commit, files, [2]string{task, input})
	}
	f := newFixture(t)
	f.run(atCommit("1", before))
	f.run(check("1", before, "conf", "conf/c1"))
	f.run(firstPlaybookOnly("1"))
	f.expectFindings("drift that the run did not reach", "drifted", "drifted conf")

	f.run(check("1", before, "motd", "motd/m1"))
	f.run(firstPlaybookOnly("2"))
	f.expectFindings("drift that the run reached", "ok")

	after := map[string]string{"site.yml": "1", "app.yml": "1", "conf.j2": "2"}
	f.run(check("2", after, "conf", "conf/c2"))
	f.expectFindings("a commit that the run did not reach", "intended", "intended conf")
	f.run(check("2", before, "conf", "conf/c1"))
	f.expectFindings("an edit after the run", "drifted", "drifted conf")
}

func TestHostIsUnknownAfterARunThatWasStoppedThere(t *testing.T) {
	const finding = "unknown The run ended before the host's last task"
	const inconclusive = "unknown The last check could not evaluate the host"
	f := newFixture(t)
	complete := atCommit("1", nil)
	stopped := complete
	stopped.Unfinished = []string{"web1"}
	stoppedCheck := stopped
	stoppedCheck.Check = true

	f.run(stoppedCheck)
	f.expectFindings("a stopped check of a new host", "unknown", inconclusive)
	f.run(complete)
	f.run(stoppedCheck)
	f.expectFindings("a stopped check", "ok")
	f.run(stopped)
	f.expectFindings("a stopped run", "unknown", finding)
	f.run(stoppedCheck)
	f.expectFindings("a stopped check after it", "unknown", finding, inconclusive)
	f.run(complete)
	f.expectFindings("a complete run", "ok")
}

func TestHostIsUnknownAfterARunThatWasStoppedInItsFirstTask(t *testing.T) {
	f := newFixture(t)
	interrupt := func(check bool, batch, later string) {
		t.Helper()
		f.next = f.next.Add(time.Minute)
		r := atCommit("2", nil)
		r.Begun, r.Check = f.next, check
		r.Hosts, r.Others = []string{batch}, []string{later}
		active, err := sample.Begin(string(f.Records()), r)
		if err == nil { // a record may be indexed twice
			err = errors.Join(active.Interrupt(), f.Add(t.Context(), active.ID()), f.Add(t.Context(), active.ID()))
		}
		if err != nil {
			t.Fatal(err)
		}
	}

	interrupt(false, "web1", "web2")
	f.expectFindings("its first run", "unknown", "unknown The run ended before the host's last task")
	f.run(atCommit("1", nil))
	interrupt(true, "web1", "web2")
	f.expectFindings("a check", "ok")
	interrupt(false, "web2", "web1")
	f.expectFindings("an earlier batch", "ok")
	interrupt(false, "web1", "web2")
	f.expectFindings("its batch", "unknown", "unknown The run ended before the host's last task")
	f.run(atCommit("2", nil))
	f.expectFindings("a complete run", "ok")
}
