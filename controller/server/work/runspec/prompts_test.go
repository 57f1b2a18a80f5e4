package runspec

import (
	"strings"
	"testing"

	"volant/controller/server/model"
	"volant/controller/server/setup/jobs"
)

func TestPromptErrorHasTheLabel(t *testing.T) {
	j := &jobs.Job{Prompts: map[string]jobs.Prompt{"note": {Text: "Release note", Type: jobs.Text, Needed: true}}}
	err := AddPrompts(&model.Definition{}, model.Options{}, j)
	if want := "Release note (note): a value is required."; model.Refusal(err) != want {
		t.Errorf("expected %q, got %v", want, err)
	}
}

func TestUnknownPromptListsTheKnownOnes(t *testing.T) {
	for want, prompts := range map[string]map[string]jobs.Prompt{
		"Unknown prompt foo. The job's prompts are: note, version.": {"version": {}, "note": {}},
		"and this job has none.":                                    nil,
	} {
		_, err := AnswersOf(model.Options{Answers: map[string]string{"foo": "1"}}, &jobs.Job{Prompts: prompts})
		if !strings.HasSuffix(model.Refusal(err), want) {
			t.Errorf("expected %q, got %v", want, err)
		}
	}
}
