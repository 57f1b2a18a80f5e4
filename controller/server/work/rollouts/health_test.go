package rollouts_test

import (
	"encoding/json"
	"fmt"
	"math"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"volant/controller/change/plan"
	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/storage/osuser"
	"volant/controller/server/work/executor"
	"volant/internal/jobenv"
	"volant/internal/testkit/sample"
	"volant/internal/testkit/storetest"
	"volant/internal/testkit/worktest"
)

const healthKeys = "verify: site.yml, drain: site.yml, undrain: site.yml, "

// baselineHosts answers the checks of baselines. A host without an entry is unreachable.
type baselineHosts struct {
	executor.System
	problems map[string][]string
	passed   *string // the files of the last check
}

func (s baselineHosts) Start(cmd *exec.Cmd, files *osuser.Files) (func() error, error) {
	if !slices.ContainsFunc(cmd.Env, func(entry string) bool { return strings.HasPrefix(entry, jobenv.Inspect+"=") }) {
		return s.System.Start(cmd, files)
	}
	*s.passed = strings.Join(files.Texts, "\n")
	for host, problems := range s.problems {
		text, err := json.Marshal(jobenv.Inspection{Host: host, Problems: problems})
		if err != nil {
			return nil, err
		}
		fmt.Fprintf(cmd.Stdout, "%s%s\n", jobenv.InspectionMark, text)
	}
	cmd.Process = &os.Process{Pid: math.MaxInt32}
	return func() error { return nil }, files.Close()
}

func newBaselineHosts(r *worktest.Rig) baselineHosts {
	s := baselineHosts{r.Executor.System, map[string][]string{"web1": nil, "web2": nil, "web3": nil, "web4": nil}, new(string)}
	r.Executor.System = s
	return s
}

// passes returns the lines of a host that passes all steps after a restart.
func passes(host, baseline string) []record.Line {
	return []record.Line{
		&record.Health{Host: host, Step: record.StepDrain, Verdict: record.HealthPassed, Drained: true},
		&record.Health{Host: host, Step: record.StepBaseline, Verdict: record.HealthPassed, Drained: true, Baseline: baseline, Restarted: true},
		&record.Health{Host: host, Step: record.StepVerify, Verdict: record.HealthPassed, Drained: true},
		&record.Health{Host: host, Step: record.StepUndrain, Verdict: record.HealthPassed},
	}
}

// failsVerify returns the lines of a host that stays drained.
func failsVerify(host, baseline string) []record.Line {
	return append(passes(host, baseline)[:2],
		&record.Health{Host: host, Step: record.StepVerify, Verdict: record.HealthFailed, Drained: true, Message: "It answers 500."},
		&record.Health{Host: host, Step: record.StepUndrain, Verdict: record.HealthInconclusive, Drained: true})
}

func TestResumeAfterAFailedVerifyNeedsTheFirstBaseline(t *testing.T) {
	t.Parallel()
	storetest.Simulate(t, func(t *testing.T) {
		r, ana, id := worktest.RollingOut(t, healthKeys+"rollout: {waves: [1, 100%], max_failures: 4}")
		hosts := newBaselineHosts(r)
		r.Plan(nil)
		r.EndOldest("web1:failed", failsVerify("web1", "first")...)
		r.Is(id, model.PipelineHalted, `The gate "verify" failed in First host. On web1: It answers 500.`)
		r.ExpectRevisions("after verify", "rejected [web1]")
		r.ExpectHeld(t, "after verify", "web1")

		hosts.problems["web1"] = []string{"The service app does not work."}
		must(t, r.Rollouts.Act(ana, id, model.PipelineResume, ""))
		r.Is(id, model.PipelineHalted, "The baseline has not passed yet. On web1: The service app")
		r.ExpectRevisions("without a repair", "rejected [web1]")

		hosts.problems["web1"] = nil
		must(t, r.Rollouts.Act(ana, id, model.PipelineResume, ""))
		if held, err := r.DB.HostsHeldFor(t.Context(), r.Running().RunSpec); len(held) > 0 || err != nil {
			t.Errorf("expected the wave to ignore the hold of its rollout, got %q, %v", held, err)
		}
		r.EndOldest("web1", passes("web1", "second")...)
		r.ExpectHeld(t, "after the repair")
		r.ExpectStatus(t, model.HostInSync)
		r.Wait(15 * time.Second)
		if !strings.Contains(*hosts.passed, "first") || strings.Contains(*hosts.passed, "second") {
			t.Errorf("expected a check against the first baseline, got %s", *hosts.passed)
		}
		r.Wave("web2 web3 web4")
		r.Is(id, model.PipelineSucceeded, "")
	})
}

func TestBaselineIsCheckedAgainOnEarlierWaves(t *testing.T) {
	t.Parallel()
	storetest.Simulate(t, func(t *testing.T) {
		r, ana, id := worktest.RollingOut(t, "rollout: {waves: [1, 2, 100%]}")
		hosts := newBaselineHosts(r)
		r.Plan(nil)
		r.EndOldest("web1", passes("web1", "a")...)
		r.Wait(15 * time.Second)
		r.EndOldest("web2", passes("web2", "b")...)

		delete(hosts.problems, "web2")
		r.Wait(15 * time.Second)
		r.Is(id, model.PipelinePaused, "These hosts could not be checked: web2.")

		hosts.problems["web1"], hosts.problems["web2"] = []string{"It crashed."}, nil
		must(t, r.Rollouts.Act(ana, id, model.PipelineResume, ""))
		r.Is(id, model.PipelineHalted, `The gate "baseline after bake" failed after First 2 hosts. On web1: It crashed.`)
		r.ExpectHeld(t, "after the gate", "web1", "web2")

		must(t, r.Rollouts.Act(ana, id, model.PipelineSkip, "It is unrelated."))
		r.EndOldest("web3 web4", slices.Concat(passes("web3", "c"), passes("web4", "d"))...)
		r.Wait(15 * time.Second)
		r.Is(id, model.PipelineSucceeded, "")
	})
}

func TestDrainedHostIsFailedUntilARunUndrainsIt(t *testing.T) {
	t.Parallel()
	storetest.Simulate(t, func(t *testing.T) {
		r, ana, id := worktest.RollingOut(t, healthKeys+"rollout: {waves: [1, 100%]}")
		newBaselineHosts(r)
		r.Plan(nil)
		r.EndOldest("web1:failed", failsVerify("web1", "a")...)
		must(t, r.Rollouts.Act(ana, id, model.PipelineSkip, "Its disk is broken."))
		r.Wait(15 * time.Second)
		r.Wave("web2")
		r.Wave("web3 web4")
		p := r.Is(id, model.PipelineSucceeded, "were skipped: web1.")
		r.ExpectHeld(t, "after the skip")
		if results, err := r.Rollouts.PipelineResults(t.Context(), p); err != nil || !slices.Equal(results.Drained, []string{"web1"}) {
			t.Errorf("expected web1 to be drained, got %+v, %v", results, err)
		}

		// A plan without changes neither hides that nor ends its request.
		id = worktest.Ask(ana, t, r.Server, model.Options{}).ID
		empty := &plan.Plan{Salt: []byte{1}, Options: plan.Options{Playbooks: []string{"site.yml"}}, Report: plan.Report{Hosts: []string{"web1", "web2"}}}
		*r.Clock = r.Clock.Add(time.Second)
		run, err := sample.Write(string(r.History.Records()), sample.Run{
			Begun: *r.Clock, Job: "infra/site", Request: r.Running().ID, Check: true, Hosts: empty.Report.Hosts,
			Tasks: []sample.Task{{Name: "Write"}}, Lines: []record.Line{&record.Plan{Data: empty.Encode()}},
		})
		must(t, err, r.History.Add(t.Context(), run))
		r.ExpectStatus(t, model.HostFailed)

		cmd := &exec.Cmd{}
		must(t, r.Executor.PassHealth(t.Context(), r.Running().RunSpec, cmd))
		if !slices.Contains(cmd.Env, jobenv.Drained+"=web1") {
			t.Errorf("expected the wave to know the drained host, got %q", cmd.Env)
		}
		r.EndOldest("web1", passes("web1", "b")...)
		r.Wait(15 * time.Second)
		r.Is(id, model.PipelineSucceeded, "")
		r.ExpectStatus(t, model.HostInSync)
	})
}

func TestJobThatDrainsHostsRunsAsOneSlice(t *testing.T) {
	t.Parallel()
	storetest.Simulate(t, func(t *testing.T) {
		r, _ := converging(t, healthKeys+"plan: true, slices: 4")
		if q := r.Running(); len(q.Options.Hosts) != 4 {
			t.Errorf("expected one slice with all hosts, got %q", q.Options.Hosts)
		}
	})
}
