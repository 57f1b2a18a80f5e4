package runspec

import (
	"testing"

	"volant/controller/record"
	"volant/controller/server/jobs"
	"volant/controller/server/model"
)

func TestEmptySecretIsNotMasked(t *testing.T) {
	d := &model.Definition{Prompts: map[string]model.PromptValue{"given": {Secret: true}, "empty": {Secret: true}}}
	got := PromptValues(model.RunSpec{Definition: d, Options: model.Options{SecretAnswers: []string{"given"}}})
	if got["given"] != record.Hidden || got["empty"] != "" {
		t.Errorf("expected a mask only for the secret with a value, got %q", got)
	}
}

func TestPromptErrorHasTheLabel(t *testing.T) {
	j := &jobs.Job{Prompts: map[string]jobs.Prompt{"note": {Text: "Release note", Type: jobs.Text, Needed: true}}}
	err := AddPrompts(&model.Definition{}, model.Options{}, j)
	if want := "Release note (note): a value is required."; model.Refusal(err) != want {
		t.Errorf("expected %q, got %v", want, err)
	}
}
