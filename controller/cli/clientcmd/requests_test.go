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

func TestApproverSeesThePredictionOrWhyThereIsNone(t *testing.T) {
	for preview, want := range map[string]string{
		`{"message":"No check has previewed this run."}`:                                                       "No check has previewed this run.",
		`{"prediction":{"check":{"id":"r"},"results":[{"task":"motd","outcome":"changed","hosts":["web1"]}]}}`: "motd on web1",
	} {
		got := answer(t, map[string]string{"requests/7": `{"id":7,"parameters":[{}],"review":{"preview":` + preview + `}}`}, RequestsCommand, "show", "7")
		if !strings.Contains(got, want) {
			t.Errorf("expected %q, got:\n%s", want, got)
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
