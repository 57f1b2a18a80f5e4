package reconcile

import (
	"testing"
	"time"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/setup/jobs"
	"volant/controller/server/status/inputs"
	"volant/controller/server/status/revision"
	"volant/controller/server/storage/store"
)

// secretsRun is a run on the host a. The task with the tag migrate reads the secret db, and the
// others read app and, with shared, db too.
type secretsRun struct {
	skips, check, shared bool
	db, app              string
}

func (r secretsRun) snapshot(t *testing.T) *inputs.Snapshot {
	t.Helper()
	reads := &record.Reads{
		Variables: map[string]string{"app": "0"},
		Secrets:   map[string]string{inputs.VariableKey("db", "db"): r.db, inputs.VariableKey("app", "app"): r.app},
	}
	if r.shared || !r.skips {
		reads.Variables["db"] = "0"
	}
	if !r.skips {
		reads.Skippable = &record.Skippable{Variables: []string{"db"}}
	}

	summary := &record.Summary{
		Run: &record.Run{}, Hosts: &record.Hosts{Hosts: []string{"a"}, Check: r.check}, State: record.StateOK,
		End: &record.End{Hosts: []*record.HostRecap{{Host: "a", OK: 1}}},
	}
	s, err := inputs.Decode(inputs.Encode(&record.Report{Summary: summary, Reads: reads}))
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// evidenceAfter returns the evidence after some runs. now has the present secrets.
func evidenceAfter(t *testing.T, runs []secretsRun, now map[string]string) *evidence {
	t.Helper()
	e := &evidence{
		job: &jobs.Job{Converge: jobs.Converge{On: true, SkipTags: []string{"migrate"}}}, sets: map[string]store.RunInputSet{},
		memory: &jobMemory{snapshots: map[string]*inputs.Snapshot{}}, results: map[string]store.HostResult{},
	}
	for i, r := range runs {
		id := string(rune('1' + i))
		e.sets[id] = store.RunInputSet{Digest: id}
		e.memory.snapshots[id] = r.snapshot(t)
		e.results["a"] = resultOf(id, time.Time{}, model.HostInSync)
		if r.check {
			continue
		}

		event := revision.Event{Request: int64(i + 1), Revision: "r", Run: id, Repeats: r.skips, Applied: []string{"a"}}
		if !r.skips {
			event.Verdict = revision.Released
		}
		e.history = revision.Derive(append(e.history.Events, event))
	}
	e.setPresent(survey{}, secretReading{digests: now}, nil, nil)
	return e
}

func TestChangeThatASkippedTaskReadsWaitsForAFullRun(t *testing.T) {
	const dbChanged = "The secret db changed"
	release := secretsRun{db: "1", app: "1"}
	for name, c := range map[string]struct {
		later                []secretsRun
		db, app, cause, wait string
	}{
		"nothing":                   {nil, "1", "1", "", ""},
		"its secret":                {nil, "2", "1", dbChanged, waitSkippable},
		"another secret":            {nil, "1", "2", "The secret app changed", ""},
		"another one was followed":  {[]secretsRun{{skips: true, db: "1", app: "2"}}, "1", "2", "", ""},
		"after that, its secret":    {[]secretsRun{{skips: true, db: "1", app: "2"}}, "2", "2", dbChanged, waitSkippable},
		"a run that skips the task": {[]secretsRun{{skips: true, shared: true, db: "2", app: "1"}}, "2", "1", dbChanged, waitSkippable},
		"a check that skips it":     {[]secretsRun{{skips: true, check: true, shared: true, db: "2", app: "1"}}, "2", "1", dbChanged, waitSkippable},
		"a full check":              {[]secretsRun{{check: true, db: "2", app: "1"}}, "2", "1", "", ""},
		"a full run":                {[]secretsRun{{db: "2", app: "1"}, {skips: true, db: "2", app: "2"}}, "2", "2", "", ""},
	} {
		e := evidenceAfter(t, append([]secretsRun{release}, c.later...), map[string]string{"db": c.db, "app": c.app})
		if doubt := e.doubtOf("a", model.FollowSecrets); textOf(doubt.Cause) != c.cause || doubt.Wait != c.wait {
			t.Errorf("%s: expected the cause %q and the reason %q, got %+v", name, c.cause, c.wait, doubt)
		}
	}
}
