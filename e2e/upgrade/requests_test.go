package upgrade

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os/exec"
	"strings"

	"volant/e2e/harness"
	"volant/internal/testkit/testwait"
)

// archivedRequest returns a request as its release has reported it.
func (s *server) archivedRequest(name string) request {
	s.T.Helper()
	var answers map[string]json.RawMessage
	s.readJSON("answers.json", &answers)
	return s.decodeRequest(string(answers[fmt.Sprint("requests/", s.requests[name])]))
}

// approve sends an approval, and returns the error of a refusal.
func (s *server) approve(user *harness.ServerClient, q request) error {
	return user.Call(fmt.Sprintf("%s/api/v2/requests/%d/approve", s.URL, q.ID), fmt.Sprintf(`{"digest": %q}`, q.Digest), nil)
}

// completeApprovals expects that an approval and a digest from before the upgrade are still valid.
// Both runs must write a text.
func (s *server) completeApprovals(ben *harness.ServerClient, written string) {
	s.awaitFinished(s.requests["approved"])
	s.expectFile("guarded-web2.txt", written)

	s.must(s.approve(ben, s.archivedRequest("awaiting")))
	s.awaitFinished(s.requests["awaiting"])
	s.expectFile("guarded-web1.txt", written)
}

// replacePlans expects that a request with an archived plan needs the approval of a new plan, even
// if it was already approved.
func (s *server) replacePlans(ben *harness.ServerClient) {
	for name, host := range map[string]string{"planned-awaiting": "h1", "planned-approved": "h2"} {
		old, file := s.archivedRequest(name), "files/"+host+"/planned"
		q := s.await(old.ID, "to await the approval of a new plan", func(q request) bool {
			return q.Status == "awaiting_approval" && q.PlanRun != "" && q.PlanRun != old.PlanRun
		})
		s.Want(q.PlanNotice, 0, 0, "Volant "+s.version, "The new plan needs its own approval")

		s.Want(ben.Get(s.URL+"/runs/"+old.PlanRun+"/plan").Body, 0, 0, "Write the file", file)
		s.Want(s.call(http.MethodGet, "runs/"+old.PlanRun+"/plan/markdown", ""), 0, 0, file)

		if s.approve(ben, old) == nil {
			s.T.Errorf("%s: expected an approval of the archived plan to be refused", name)
		}
		s.expectFile(file, "before\n")

		s.must(s.approve(ben, q))
		s.awaitFinished(q.ID)
		s.expectFile(file, "after\n")
	}
}

// endRollouts expects that no further wave of an archived rollout starts, and that a halted one
// can be undone.
func (s *server) endRollouts(ben *harness.ServerClient) {
	waves := s.requests["waves"]
	s.must(ben.Call(fmt.Sprintf("%s/api/v2/pipelines/%d/approve", s.URL, waves), "{}", nil))
	s.await(waves, "to halt", func(q request) bool { return q.PipelineStatus == "halted" })
	s.Want(s.call(http.MethodGet, fmt.Sprint("pipelines/", waves), ""), 0, 0, "The plan was made by Volant "+s.version)
	s.expectFile("files/h1/waves", "after\n")
	s.expectFile("files/h2/waves", "before\n")

	halted := s.requests["halted"]
	s.expectFile("files/h1/halted", "after\n")
	s.call(http.MethodPost, fmt.Sprintf("pipelines/%d/undo", halted), "{}")
	s.await(halted, "to be undone", func(q request) bool { return q.PipelineStatus == "undone" })
	s.expectFile("files/h1/halted", "before\n")
	s.expectFile("files/h2/halted", "before\n")
}

// undoRun restores a message that only the host's undo data has, with the project's undo identity.
func (s *server) undoRun() {
	s.expectFile("files/h2/motd", "Tuesday\n")
	undo := s.call(http.MethodPost, "runs/"+s.archivedRequest("tuesday").Run+"/undo", `{"hosts": ["h2"]}`)
	s.awaitFinished(s.decodeRequest(undo).ID)
	s.expectFile("files/h2/motd", "Monday\n")
}

// changeInput expects that the archived inputs of a run reveal a changed secret.
func (s *server) changeInput() {
	if !s.since("0.5.0") {
		return
	}

	const cause = "The secret license changed"
	hasFinding := func() bool { return strings.Contains(s.call(http.MethodGet, "findings?job=shop/released", ""), cause) }
	if hasFinding() {
		s.T.Error("expected the unchanged secret to match the archived inputs")
	}

	set := exec.CommandContext(s.T.Context(), "volant", "serve", "secret", "set", "license", "--projects", "shop", "--dir", s.path("data"))
	set.Stdin = strings.NewReader("second-license")
	if out, err := set.CombinedOutput(); err != nil {
		s.T.Fatalf("changing the secret: %v\n%s", err, out)
	}
	testwait.Until(s.T, "the finding of the changed secret", hasFinding)
}
