package clientcmd

import "testing"

func TestPipelineUndoHasNoDefaultAboutMixedHosts(t *testing.T) {
	for yes, want := range map[string]struct{ exact, declined bool }{
		mixedQuestion: {},
		exactQuestion: {exact: true},
		"neither":     {declined: true},
	} {
		exact, err := askAboutMixed(func(question string) (bool, error) { return question == yes, nil })
		if exact != want.exact || (err != nil) != want.declined {
			t.Errorf("yes to %q: expected %+v, got %t and %v", yes, want, exact, err)
		}
	}
}
