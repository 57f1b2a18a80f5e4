package runspec

import (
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
