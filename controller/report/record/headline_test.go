package record_test

import (
	"testing"

	"volant/controller/report/record"
)

// TestHeadlineHasLastOutputLine: the one-line message of a failed command includes its output.
func TestHeadlineHasLastOutputLine(t *testing.T) {
	for message, want := range map[string]string{
		"The plan is stale:\n  - on a, it differs\n  - on b too": "The plan is stale: on a, it differs",
		"":                                   "",
		"No space left\non /var":             "No space left",
		"non-zero return code (exit code 1)": "non-zero return code (exit code 1)",
		"non-zero return code (exit code 3)\nreading x\nline 7: no key\n": "non-zero return code (exit code 3): line 7: no key",

		"The command exited with a non-zero return code. (exit code 1)\nno key": "The command exited with a non-zero return code. (exit code 1): no key",
	} {
		if got := record.Headline(message); got != want {
			t.Errorf("%q: %q, want %q", message, got, want)
		}
	}
}
