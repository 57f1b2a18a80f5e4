package clientcmd

import (
	"strings"
	"testing"
)

func TestApprovalsIncludePipelines(t *testing.T) {
	const query = "?limit=100&status=awaiting_approval"
	got := answer(t, map[string]string{
		"requests" + query: `{"items":[{"id":8,"project":"p","job":"a","status":"awaiting_approval","options":{"check":true}},
			{"id":7,"project":"p","job":"b","status":"running","pipeline_status":"awaiting_approval"}]}`,
	}, RequestsCommand, "--status", "awaiting_approval")
	if strings.Count(got, "Awaiting approval") != 2 || !strings.Contains(got, "p/a (check)") {
		t.Errorf("expected a check and a pipeline that await approval, got:\n%s", got)
	}
}

func TestUnknownCommitOfACheckIsNotAnother(t *testing.T) {
	for commit, want := range map[string]bool{"": false, "a": false, "b": true} {
		got := answer(t, map[string]string{
			"requests/7": `{"id":7,"parameters":[{}],"content":{"commit":"a"},"review":{"last_check":{"id":"r","commit":"` + commit + `"}}}`,
		}, RequestsCommand, "show", "7")
		if strings.Contains(got, "at another commit") != want {
			t.Errorf("expected another commit to be %v for %q, got:\n%s", want, commit, got)
		}
	}
}

func TestUndoDoesNotPassForARunOfItsJob(t *testing.T) {
	v := run{Job: "p/a", Status: "changed", Undo: true}
	list := answer(t, map[string]string{"requests?limit=100": `{"items":[{"id":8,"options":{"undo":{}}}]}`}, RequestsCommand)
	for _, got := range []string{list, v.name(), v.statusWithMode()} {
		if !strings.Contains(got, " (undo)") {
			t.Errorf("expected the mark of an undo, got %q", got)
		}
	}
}

func TestRequestHasTheSubstatusOfItsPipeline(t *testing.T) {
	got := answer(t, map[string]string{
		"requests?limit=100": `{"items":[{"id":7,"pipeline_status":"undoing","pipeline_substatus":"rolling_back"}]}`,
	}, RequestsCommand)
	if !strings.Contains(got, "Rolling back") {
		t.Errorf("expected Rolling back, got:\n%s", got)
	}
}

func TestLimitOfACheckNamesNoFileDescriptor(t *testing.T) {
	got := answer(t, map[string]string{
		"requests/7": `{"id":7,"parameters":[{}],"review":{"last_check":{"id":"r","limit":"web,&@/proc/self/fd/3"}}}`,
	}, RequestsCommand, "show", "7")
	if want := "limit web, narrowed to individually selected hosts"; !strings.Contains(got, want) {
		t.Errorf("expected %q, got:\n%s", want, got)
	}
}
