package requests_test

import (
	"strings"
	"testing"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/work/queue"
	"volant/internal/testkit/sample"
	"volant/internal/testkit/storetest"
	"volant/internal/testkit/worktest"
)

const launchJob = `jobs:
  site:
    playbook: site.yml
    tags: "a,b"
    launch: [tags, skip_tags, verbosity, {inventory: site.yml}]
    prompts:
      list: {type: multiselect, choices: [x, 2, z], default: x, min: 1, max: 2}
      n: {type: number, default: 3, min: -1.5}
      text: {min: 2, max: 3}
      pin: {type: secret, min: 4}
`

func TestInvalidLaunchesAreRefused(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		e, ana, _ := worktest.InDirectory(t, launchJob)
		answer := func(name string, v any) model.Options { return model.Options{Values: map[string]any{name: v}} }
		for want, o := range map[string]model.Options{
			"does not allow the launch option ref":    {Ref: "main"},
			"list of tags is empty":                   {Tags: []string{}},
			`tag "c" is not allowed`:                  {Tags: []string{"a", "c"}},
			`tag "all" is not allowed`:                {Tags: []string{"all"}},
			"all cannot be skipped":                   {SkipTags: []string{"all"}},
			`"x,all" is not a valid tag`:              {SkipTags: []string{"x,all"}},
			`" all" is not a valid tag`:               {SkipTags: []string{" all"}},
			`"{{ 1 }}" is not a valid tag`:            {SkipTags: []string{"{{ 1 }}"}},
			"between 0 and 4":                         {Verbosity: 5},
			`inventory "web1," is not allowed`:        {Inventory: "web1,"},
			"number of selections must be at least 1": answer("list", []any{}),
			"number of selections must be at most 2":  answer("list", []any{"x", 2, "z"}),
			`"y" is not one of`:                       answer("list", []any{"y"}),
			"n: it must be at least -1.5":             answer("n", -2),
			"text: the value cannot be a list":        answer("text", []any{"ab"}),
			"text: the value must be a string":        answer("text", map[string]any{"__ansible_vault": "x"}),
			"text: the length must be at most 3":      answer("text", "abcd"),
			"pin: the length must be at least 4":      answer("pin", 123),
		} {
			if _, err := e.Requests.Submit(ana, "infra", "site", o, ""); !strings.Contains(model.Refusal(err), want) {
				t.Errorf("expected a refusal with %q, got %v", want, err)
			}
		}
	})
}

func TestEqualChoicesHaveEqualSpecs(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		e, ana, _ := worktest.InDirectory(t, launchJob)
		typed := worktest.Ask(ana, t, e, model.Options{Tags: []string{"b", "a", "b"}, Values: map[string]any{"list": []any{2, "x", "x"}, "n": nil, "text": "äöü"}})
		texts := model.Options{Answers: map[string]string{"list": `["x","2"]`, "n": "", "text": "äöü"}}
		if q := worktest.Ask(ana, t, e, texts); q.Digest() != typed.Digest() {
			t.Errorf("expected equal specs, got\n%s\n%s", typed.Encode(), q.Encode())
		}
		if v, defined := typed.Definition.ExtraVars["n"]; defined {
			t.Errorf("expected an empty number to be undefined, got %v", v)
		}
		texts.Tags = []string{"a"}
		if queue.SameRun(typed.RunSpec, worktest.Ask(ana, t, e, texts).RunSpec) {
			t.Error("expected requests with other tags not to merge")
		}
	})
}

func TestLaunchOptionIsCheckedAtTheStart(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		e, ana, _ := worktest.InDirectory(t, launchJob)
		q := worktest.Ask(ana, t, e, model.Options{Verbosity: 1})
		e.Edit(t, "volant.yml", strings.Replace(launchJob, "verbosity, ", "", 1))
		worktest.Step(t, e)
		e.Expect(t, q.ID, model.RequestFailed, "does not allow the launch option verbosity")
	})
}

func TestAnotherInventoryMayOverlapWithAnyJob(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		e, ana, _ := worktest.InDirectory(t, "jobs:\n  a: {playbook: site.yml}\n  b: {playbook: site.yml}\n")
		for _, job := range []string{"a", "b"} {
			id, err := sample.Write(string(e.History.Records()), sample.Run{
				ID: "20200101-000000-abc" + job, Begun: time.Now(), Job: "infra/" + job, Hosts: []string{job + "1"}, Tasks: []sample.Task{{Name: "Write"}},
			})
			must(t, err, e.History.Add(ana, id))
		}
		for inventory, waits := range map[string]bool{"": false, "production": true} {
			plain := &model.Request{ID: 1, RunSpec: model.RunSpec{Project: "infra", Job: "a"}}
			other := &model.Request{ID: 2, RunSpec: model.RunSpec{Project: "infra", Job: "b", Options: model.Options{Inventory: inventory}}}
			for _, pair := range [][]*model.Request{{plain, other}, {other, plain}} {
				d, err := e.Requests.Decide(ana, pair[0], nil, pair[1:])
				if err != nil || (d.Wait != "") != waits {
					t.Errorf("job %s, inventory %q: got the wait %q and %v, want a wait: %t", pair[0].Job, inventory, d.Wait, err, waits)
				}
			}
		}
	})
}
