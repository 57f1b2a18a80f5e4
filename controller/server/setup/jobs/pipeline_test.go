package jobs

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"volant/controller/server/model"
)

func parsePipelines(t *testing.T, text string) (map[string]*Job, string) {
	t.Helper()
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "p.yml"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	f, errs := Parse(dir, []byte(text))
	byName, lines := map[string]*Job{}, ""
	for _, j := range f.Jobs {
		byName[j.Name] = j
	}
	for _, err := range errs {
		lines += strings.TrimPrefix(Line(err), f.Path+":") + "\n"
	}
	return byName, lines
}

func TestPipelineKeys(t *testing.T) {
	got, errs := parsePipelines(t, `
defaults: {playbook: p.yml, ssh_key: deploy, vars: {a: 1}, approve: leads, concurrent: true, rollout: {waves: 100%, bake: 1h}}
jobs:
  site:
    rollout:
      waves: [{hosts: db}, {canary: 'app:!app9'}, canary, 3, {approve: ops}, 10%, 100%]
      by: zone
      gates:
        - {name: error rate, query: 'instance:errors:ratio5m', max: 0.01}
      on_failure: undo
  inherits: {}
  audit: {check: true}
  sliced: {rollout: false, slices: 4}
  release: {steps: [sliced, {approve: ops}, site], on_failure: audit, vars: {b: 2}}
`)
	if errs != "" {
		t.Fatal(errs)
	}
	want := &model.Rollout{
		Waves: []model.WaveSize{{Pattern: "db"}, {Canary: true, Pattern: "app:!app9"}, {Canary: true}, {Amount: model.Amount{Hosts: 3}}, {Approve: "ops"}, {Amount: model.Amount{Percent: 10}}, {Amount: model.Amount{Percent: 100}}},
		By:    "zone", Undo: true, Gates: []model.Gate{{Name: "error rate", Query: "instance:errors:ratio5m", HostLabel: "instance", Max: new(0.01)}},
	}
	if diff := cmp.Diff(want, got["site"].Rollout.Model()); diff != "" {
		t.Errorf("rollout (-want +got):\n%s", diff)
	}
	if j := got["inherits"]; j.Rollout.Model().Bake != time.Hour || j.Concurrent || !j.Plan {
		t.Errorf("got %+v, want the default rollout with a plan and without concurrent", j)
	}
	if got["audit"].Rollout != nil || got["sliced"].Rollout != nil || got["sliced"].Slices != 4 {
		t.Errorf("got %+v and %+v, want no rollouts and 4 slices", got["audit"], got["sliced"])
	}
	if j := got["release"]; j.Playbook != nil || j.SSHKey != "" || j.Rollout != nil || j.Approve != "leads" || len(j.StepJobs()) != 3 || len(j.Vars) != 1 {
		t.Errorf("got %+v, want three step jobs, and only approve of the defaults", j)
	}
}

func TestPipelineErrors(t *testing.T) {
	const others = `
  b: {playbook: p.yml}
  asks: {playbook: p.yml, prompts: {v: {required: true}}}
  n1: {steps: n2}
  n2: {steps: n3}
  n3: {steps: n4}
  n4: {steps: n5}
  n5: {steps: b}
adhoc:
`
	rollout := func(text string) string { return "playbook: p.yml, rollout: {" + text + "}" }
	gate := func(text string) string { return rollout("waves: 100%, gates: [" + text + "]") }
	for job, want := range map[string]string{
		rollout(""): "waves is required",
		rollout("waves: [100%], undo_override: true"):    "requires on_failure: undo",
		rollout("waves: []"):                             "waves is required",
		rollout("waves: [0, 100%]"):                      `"0" is not canary`,
		rollout("waves: [0%, 100%]"):                     `"0%" is not canary`,
		rollout("waves: [101%]"):                         `"101%" is not canary`,
		rollout("waves: [1e30, 100%]"):                   `"1e30" is not canary`,
		rollout("waves: [50%, 10%, 100%]"):               "must increase",
		rollout("waves: [2, 2, 100%]"):                   "must increase",
		rollout("waves: [canary, 50%]"):                  "must end with 100%",
		rollout("waves: [1, canary, 100%]"):              "cannot follow a number",
		rollout("waves: [{hosts: a}, {hosts: a}, 100%]"): "repeats an earlier",
		rollout("waves: [{hosts: a}]"):                   "must end with 100%",
		rollout("waves: [{hosts: ''}, 100%]"):            "must name a group",
		rollout("waves: [{canary: }, 100%]"):             "waves",
		rollout("waves: [{hosts: a, canary: b}, 100%]"):  "exactly one of the keys",
		rollout("waves: [{group: a}, 100%]"):             "group",
		rollout("waves: [100%, {approve: x}]"):           "nothing can follow",
		rollout("waves: [{approve: ''}, 100%]"):          "must name a team",
		rollout("waves: 100%, by: ''"):                   "by must name",
		rollout("waves: 100%, max_per_domain: 2"):        "requires by",
		rollout("waves: 100%, by: z, max_per_domain: 0"): "must be from 1",
		rollout("waves: 100%, max_canaries: 2"):          "requires the wave canary",
		rollout("waves: 100%, bake: 8d"):                 "at most 7d",
		rollout("waves: 100%, on_failure: b"):            "not one of halt, undo",
		gate("{name: g, query: up}"):                     "needs min, max or both",
		gate("{name: g, query: up, min: 2, max: 1}"):     "greater than its max",
		gate("{name: g, query: up, min: .nan}"):          "must be finite",
		gate("{name: g, max: 1}"):                        "needs a query",
		gate("{query: up, max: 1}"):                      "needs a name",
		gate("&g {name: g, query: up, max: 1}, *g"):      "another gate",
		rollout("waves: 100%") + ", slices: 2":           "cannot be combined with rollout",
		rollout("waves: 100%") + ", check: true":         "cannot be combined with check",
		rollout("waves: 100%") + ", concurrent: true":    "concurrent cannot be combined",
		rollout("waves: 100%") + ", plan: false":         "needs a plan",
		"playbook: p.yml, rollout: true":                 "must be a mapping with waves",
		"playbook: p.yml, slice_size: 2.5":               "must be a whole number",
		"playbook: p.yml, slice_size: -1":                "must be from 1 to 100000",
		"playbook: p.yml, slice_size: 5, slices: 2":      "cannot be combined with slices",
		rollout("waves: 100%") + ", slice_size: 5":       "cannot be combined with rollout",
		"playbook: p.yml, slices: -1":                    "must be from 1 to 100",
		"playbook: p.yml, on_failure: b":                 "requires steps",
		"playbook: p.yml, steps: b":                      "playbook cannot be combined with steps",
		"steps: []":                                      "from 1 to 50 entries",
		"steps: [b, {approve: x}]":                       "followed by a job",
		"steps: [[b]]":                                   "must be the name of a job",
		"steps: [b, missing]":                            `no job "missing"`,
		"steps: adhoc":                                   `no job "adhoc"`,
		"steps: b, on_failure: missing":                  `no job "missing"`,
		"steps: b, on_failure: a":                        "cycle: a, a",
		"steps: n1":                                      "at most 5 levels",
		"steps: asks":                                    "needs a value",
		"steps: asks, prompts: {v: {type: secret}}":      "must be a secret too",
	} {
		_, got := parsePipelines(t, "jobs:\n  a: {"+job+"}"+others)
		if !strings.HasPrefix(got, "2:") || !strings.Contains(got, want) || strings.Count(got, "\n") != 1 {
			t.Errorf("%s: got %q, want one error in line 2 with %q", job, got, want)
		}
	}
}

func TestPrivateDiffsNeedAPlanAndAnApproval(t *testing.T) {
	got, errs := parsePipelines(t, `
defaults: {playbook: p.yml, plan_private_diffs: true}
jobs:
  approved: {plan: true, approve: leads}
  waves: {rollout: {waves: [1, {approve: leads}, 100%]}}
  plain: {approve: leads}
  unapproved: {plan: true, plan_private_diffs: true}
`)
	if !got["approved"].PlanPrivateDiffs || !got["waves"].PlanPrivateDiffs || got["plain"].PlanPrivateDiffs {
		t.Error("expected the default to apply only to jobs with a plan and an approval")
	}
	if strings.Count(errs, "\n") != 1 || !strings.Contains(errs, "Job unapproved: plan_private_diffs requires a plan and an approval") {
		t.Errorf("expected one error, for the job unapproved, got %q", errs)
	}
}
