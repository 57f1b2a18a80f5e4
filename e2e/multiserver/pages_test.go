package multiserver

import (
	"fmt"
	"os"
	"sync"
	"testing"

	"volant/e2e/harness"
	"volant/internal/testkit/gittest"
)

// textPlay writes a text to a file in a directory, and counts its real runs there.
const textPlay = `- hosts: all
  gather_facts: false
  tasks:
    - {name: Write the text, copy: {content: "%s\n", dest: %s/text}}
    - {name: Count the run, shell: echo run >>%[2]s/runs}
`

// pageSite is two servers whose projects have the same files: the directory infra and the
// repository shop.
type pageSite struct {
	*Site
	git           *gittest.Remote
	first, second *Node
}

func newPageSite(t *testing.T) *pageSite {
	t.Helper()
	s := &pageSite{Site: NewSite(t, 1, "  site: {diff: true}\n"), git: gittest.New(t)}
	s.must(os.CopyFS(s.git.Dir, os.DirFS(s.project)))
	s.settings = fmt.Sprintf("  shop: {git: %q}\n", s.git.Dir)
	s.setText("first")
	s.first, s.second = s.Add(), s.Add()
	return s
}

// setText changes the playbook of both projects, and waits until all servers have the commit.
func (s *pageSite) setText(text string) {
	s.t.Helper()
	for _, dir := range []string{s.project, s.git.Dir} {
		s.write(dir, "steps.yml", fmt.Sprintf(textPlay, text, s.work))
	}
	s.git.Git("add", ".")
	s.git.Git("commit", "--quiet", "--message", "Write "+text)
	for _, n := range s.Nodes {
		s.must(n.call("/api/v2/projects/shop/sync", "{}", nil))
		n.openJob("shop").Await("Write " + text)
	}
}

func (s *pageSite) expectHost(text, runs string) {
	s.t.Helper()
	if gotText, gotRuns := s.read(s.work, "text"), s.read(s.work, "runs"); gotText != text || gotRuns != runs {
		s.t.Fatalf("expected the text %q after the runs %q, got %q after %q", text, runs, gotText, gotRuns)
	}
}

func (s *pageSite) expectRequests(want int) {
	s.t.Helper()
	if all := s.requests("TRUE"); len(all) != want {
		s.t.Fatalf("expected %d requests, got %+v", want, all)
	}
}

func (n *Node) openJob(project string) *harness.Tab {
	n.t.Helper()
	return n.client.Open("http://" + n.address + "/jobs/" + project + "/site").Await("steps.yml")
}

// preview runs a check on the first server, and returns the form that applies it on the second.
func (s *pageSite) preview(project, text string) *harness.Form {
	s.t.Helper()
	s.runOn(s.first)
	tab := s.first.openJob(project).Press("Preview").AwaitState("Would change").Follow("Apply changes")
	s.runOn(s.second)
	return tab.Expect("Write the text", "+"+text, "Count the run").Form("Run").To(s.second.address)
}

// outdatePreview applies one preview, and then changes the project below another.
func (s *pageSite) outdatePreview(project string) *harness.Form {
	s.t.Helper()
	s.preview(project, "first").Submit().AwaitState("Changed")
	s.expectHost("first\n", "run\n")

	s.setText("second")
	apply := s.preview(project, "second")
	s.setText("third")
	return apply
}

func TestPreviewOfACommitBindsTheRunOnAnotherServer(t *testing.T) {
	harness.SystemTier(t)
	t.Parallel()
	s := newPageSite(t)
	choice := s.outdatePreview("shop").Submit().Expect("Nothing was run.", "The project has changed")
	s.expectRequests(3)

	choice.Press("Use the previewed revision").Expect("+second").ExpectNo("+third")
	choice.Form("Run").To(s.first.address).Submit().AwaitState("Changed")
	s.expectHost("second\n", "run\nrun\n")
}

func TestPreviewOfADirectoryBindsTheRunOnAnotherServer(t *testing.T) {
	harness.SystemTier(t)
	t.Parallel()
	s := newPageSite(t)
	choice := s.outdatePreview("infra").Submit().Expect("Nothing was run.", "The project has changed")
	s.expectRequests(3)
	if choice.Offers("Run") {
		t.Error("expected no run of files that nobody has previewed")
	}

	choice.Press("Preview").AwaitState("Would change").Follow("Apply changes").Expect("+third")
	s.expectHost("first\n", "run\n")
	choice.Form("Run").To(s.first.address).Submit().AwaitState("Changed")
	s.expectHost("third\n", "run\nrun\n")
}

func TestFormSentToBothServersRunsOnce(t *testing.T) {
	harness.SystemTier(t)
	t.Parallel()
	s := newPageSite(t)

	// A double click reaches both servers at once.
	form := s.first.openJob("infra").Form("Run")
	var answers [2]*harness.Tab
	var clicks sync.WaitGroup
	for i, n := range s.Nodes {
		clicks.Go(func() { answers[i] = form.To(n.address).Submit() })
	}
	clicks.Wait()
	if t.Failed() {
		return
	}
	s.expectRequests(1)
	for _, tab := range answers {
		tab.AwaitState("Changed")
	}
	s.expectHost("first\n", "run\n")

	// The browser sends a form again after its server has died.
	form = s.first.openJob("infra").Form("Run")
	run := form.Submit().AwaitState("Changed")
	s.first.Kill(true)
	if again := form.To(s.second.address).Submit().AwaitState("Changed"); again.URL.Path != run.URL.Path {
		t.Errorf("expected the page %s, got %s", run.URL.Path, again.URL.Path)
	}
	s.expectRequests(2)
	s.expectHost("first\n", "run\nrun\n")
}
