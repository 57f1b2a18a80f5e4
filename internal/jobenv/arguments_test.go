package jobenv

import (
	"slices"
	"strings"
	"testing"
)

func TestHiddenArgumentsAreRestoredOnce(t *testing.T) {
	want := []string{"volant", "playbook", "site.yml", "", "--limit", "a=b\nc"}
	args, variables := HideArguments(want)
	if got := strings.Join(args, " "); got != "volant --arguments-in-environment=5" {
		t.Errorf("expected only the number of arguments in the command line, got %q", got)
	}
	for _, variable := range variables {
		name, text, _ := strings.Cut(variable, "=")
		t.Setenv(name, text)
	}
	if got, err := Arguments(args); err != nil || !slices.Equal(got, want) {
		t.Errorf("expected %q, got %q and %v", want, got, err)
	}
	for _, option := range []string{args[1], argumentsOption + "-1"} {
		if got, err := Arguments([]string{"volant", option}); err == nil {
			t.Errorf("%s: expected an error, got %q", option, got)
		}
	}
}
