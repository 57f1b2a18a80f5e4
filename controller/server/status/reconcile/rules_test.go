package reconcile

import (
	"strings"
	"testing"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/status/remediation"
	"volant/controller/server/status/runindex"
	"volant/controller/server/storage/store"
)

// checkReason checks that a reason contains want, or is empty if want is.
func checkReason(t *testing.T, name, got, want string) {
	t.Helper()
	if !strings.Contains(got, want) || (want == "" && got != "") {
		t.Errorf("%s: got the reason %q, want %q", name, got, want)
	}
}

func TestRepairIsRefusedIfItMayDoMoreThanRemoveDrift(t *testing.T) {
	for name, c := range map[string]struct {
		last                         runindex.Applied
		options                      model.Options
		check, noRevision, newCommit bool
		want                         string
	}{
		"a successful run":           {},
		"a new commit alone":         {newCommit: true},
		"an undone run":              {last: runindex.Applied{Undone: true}, want: "undone"},
		"an undo":                    {options: model.Options{Undo: &model.Undo{}}, want: "undone"},
		"a failed run":               {last: runindex.Applied{Incomplete: true}, want: "failed"},
		"a failed repair":            {last: runindex.Applied{Incomplete: true}, options: model.Options{Remediation: &model.Remediation{}}},
		"a run without a revision":   {noRevision: true, want: "unknown"},
		"a check without a revision": {check: true, noRevision: true},
		"overtaken":                  {last: runindex.Applied{Overtaken: true}, want: "changed to match"},
		"ahead, same commit":         {last: runindex.Applied{Ahead: true}},
		"ahead, new commit":          {last: runindex.Applied{Ahead: true}, newCommit: true, want: "changed to match"},
		"acknowledged, same commit":  {last: runindex.Applied{Claimed: true}},
		"acknowledged, new commit":   {last: runindex.Applied{Claimed: true}, newCommit: true, want: "acknowledged"},
	} {
		c.last.HostRun = &store.HostRun{}
		c.last.Check = c.check
		was := &model.Request{RunSpec: model.RunSpec{Options: c.options, Content: model.Content{Commit: "a"}}}
		current := was.Content
		if c.newCommit {
			current.Commit = "b"
		}
		drift := remediation.Finding{Applied: "run"}
		if c.noRevision {
			drift.Applied = ""
		}

		checkReason(t, name, unsafeToRepeat(&c.last, was, drift, current), c.want)
	}
}

func TestOnlyUndosAndPipelinesOfTheJobSuspendRemediation(t *testing.T) {
	undo := model.Options{Undo: &model.Undo{}}
	withStep := func(job string) *model.Definition { return &model.Definition{Steps: []model.Step{{Job: job}}} }

	for _, c := range []struct {
		name      string
		spec      model.RunSpec
		delegated bool
		want      string
	}{
		{"a plain run", model.RunSpec{Project: "infra", Job: "web"}, false, ""},
		{"an undo", model.RunSpec{Project: "infra", Job: "web", Options: undo}, false, "undo"},
		{"an undo of another job", model.RunSpec{Project: "infra", Job: "db", Options: undo}, false, ""},
		{"a pipeline", model.RunSpec{Project: "infra", Job: "web"}, true, "pipeline"},
		{"a pipeline of checks", model.RunSpec{Project: "infra", Job: "web", Options: model.Options{Check: true}}, true, ""},
		{"another project", model.RunSpec{Project: "shop", Job: "web"}, true, ""},
		{"steps with the job", model.RunSpec{Project: "infra", Job: "all", Definition: withStep("web")}, true, "pipeline"},
		{"steps without the job", model.RunSpec{Project: "infra", Job: "all", Definition: withStep("db")}, true, ""},
		{"no definition", model.RunSpec{Project: "infra", Job: "all"}, true, ""},
	} {
		q := &model.Request{RunSpec: c.spec, Delegated: c.delegated}
		checkReason(t, c.name, suspendsRemediation(q, "infra", "web"), c.want)
	}
}

func TestConvergenceIsLeftToTheFirstServerThatIsNotDraining(t *testing.T) {
	up := func(id string) model.Server { return model.Server{ID: id, Lease: 1} }
	draining := func(id string) model.Server { return model.Server{ID: id, Lease: 1, Draining: true} }

	for _, c := range []struct {
		name             string
		self, other      model.Server
		configured, want bool
	}{
		{"a lower ID", up("b"), up("a"), true, true},
		{"a higher ID", up("a"), up("b"), true, false},
		{"the other drains", up("b"), draining("a"), true, false},
		{"this one drains", draining("a"), up("b"), true, true},
		{"both drain", draining("b"), draining("a"), true, true},
		{"the other is down", up("b"), model.Server{ID: "a"}, true, false},
		{"this one lacks the project", up("a"), draining("b"), false, true},
		{"the same server", up("a"), up("a"), false, false},
	} {
		if got := defersTo(c.self, c.other, c.configured); got != c.want {
			t.Errorf("%s: got defersTo = %t, want %t", c.name, got, c.want)
		}
	}
}

func TestRejectionsApplyToSchedulesAlertsAndPushesThatChangeHosts(t *testing.T) {
	for _, c := range []struct {
		name    string
		by      model.RequesterKind
		options model.Options
		want    bool
	}{
		{"a schedule", model.BySchedule, model.Options{}, true},
		{"an alert", model.ByAlert, model.Options{}, true},
		{"a push", model.ByPush, model.Options{}, true},
		{"a user", model.ByUser, model.Options{}, false},
		{"a check", model.BySchedule, model.Options{Check: true}, false},
		{"an undo", model.ByPush, model.Options{Undo: &model.Undo{}}, false},
		{"a step", model.ByPush, model.Options{Parent: &model.Parent{Kind: model.StageStep}}, true},
		{"a wave", model.ByPush, model.Options{Parent: &model.Parent{Kind: model.StageWave}}, false},
	} {
		q := &model.Request{RunSpec: model.RunSpec{Requester: model.Requester{Kind: c.by}, Options: c.options}}
		if got := appliesAutomatically(q); got != c.want {
			t.Errorf("%s: got appliesAutomatically = %t, want %t", c.name, got, c.want)
		}
	}
}

func TestAbsentHostsAreNotAnErrorOfAConvergenceRun(t *testing.T) {
	const allOffline = "All hosts are offline."
	for _, c := range []struct {
		state   record.State
		message string
		want    bool
	}{
		{record.StateFailed, "the role was not found", true},
		{record.StateFailed, "", false},
		{record.StateFailed, allOffline, false},
		{record.StateFailed, model.NoTargetError, false},
		{record.StateInterrupted, "killed", false},
	} {
		var run model.Run
		run.State = c.state
		run.Error = c.message
		if got := endedWithError(&run, c.message == allOffline); got != c.want {
			t.Errorf("%s with %q: got endedWithError = %t, want %t", c.state, c.message, got, c.want)
		}
	}
}
