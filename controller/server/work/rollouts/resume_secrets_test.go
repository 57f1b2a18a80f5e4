package rollouts_test

import (
	"slices"
	"strings"
	"testing"

	"volant/controller/server/model"
	"volant/internal/testkit/storetest"
)

const jobsWithSecretSteps = `jobs:
  site: {playbook: site.yml, slice_size: 2, prompts: {pin: {type: secret}}}
  inner: {steps: [site], prompts: {pin: {type: secret}}}
  release: {steps: [site], prompts: {pin: {type: text}}}
  outer: {steps: [inner], prompts: {pin: {type: text}}}
`

// failedWithSecret requests a job with an answer that its slices keep secret, and fails it on web2.
func failedWithSecret(t *testing.T, job string) (*sliced, int64) {
	t.Helper()
	s := newSliced(t)
	s.Edit(t, "volant.yml", jobsWithSecretSteps)
	id := submit(s.Rig, s.ana, job, model.Options{Answers: map[string]string{"pin": "8642"}})
	s.EndOldest("web1 web3")
	s.EndOldest("web2:failed web4")
	return s, id
}

func TestResumeGivesStepItsSecretAnswersAgain(t *testing.T) {
	t.Parallel()
	for _, job := range []string{"release", "outer"} {
		t.Run(job, func(t *testing.T) {
			storetest.Simulate(t, func(t *testing.T) {
				s, id := failedWithSecret(t, job)
				step := s.Is(id, model.PipelineFailed, "web2").Stages[0].Attempts[0].Request
				must(t, s.Rollouts.Act(s.ana, id, model.PipelineResume, ""))

				q := s.Running()
				if pin := s.Requests.Unseal(q)["pin"]; pin != "8642" || !slices.Equal(q.Options.Hosts, []string{"web2"}) {
					t.Fatalf("expected a run on web2 with the answer, got one on %q with %q", q.Options.Hosts, pin)
				}
				s.EndOldest("web2")
				s.Is(id, model.PipelineSucceeded, "")

				ended, err := s.DB.Request(t.Context(), step)
				must(t, err)
				if ended.Sealed != "" {
					t.Error("the step has kept its secrets after its end")
				}
			})
		})
	}
}

func TestFailedPipelineSaysThatItsSecretAnswersAreGone(t *testing.T) {
	t.Parallel()
	storetest.Simulate(t, func(t *testing.T) {
		const want = "secret prompts are deleted"
		s, id := failedWithSecret(t, "site")
		if r := s.results(s.Is(id, model.PipelineFailed, "web2")); len(r.ToResume) > 0 || !strings.Contains(r.ResumeRefusal, want) {
			t.Errorf("expected a refusal and no hosts to resume, got %q and %q", r.ResumeRefusal, r.ToResume)
		}
		refuses(s.Rig, s.ana, id, model.PipelineResume, want)
	})
}
