package record

import (
	"encoding/json"
	"testing"
)

// TestCommandThatFailed: a page shows what was run, and only where it failed.
func TestCommandThatFailed(t *testing.T) {
	for _, c := range []struct{ outcome, result, want string }{
		{"f", `{"cmd": ["test", "-e", "/x"], "rc": 1}`, "test -e /x"},
		{"i", `{"cmd": "exit 3", "rc": 3}`, "exit 3"},
		{"c", `{"cmd": "true", "rc": 0}`, ""},
		{"f", `{"msg": "no space left"}`, ""},
	} {
		if got := detailOf(&TaskReport{}, &Result{Outcome: c.outcome, Result: json.RawMessage(c.result)}).Command; got != c.want {
			t.Errorf("%s: %q, want %q", c.result, got, c.want)
		}
	}
}
