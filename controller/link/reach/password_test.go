package reach

import "testing"

func TestPasswordsEndWithTheirLine(t *testing.T) {
	for text, want := range map[string]string{"": "", " a b ": " a b ", "a\n": "a", "a\r\nuser: b\n": "a"} {
		if got := firstLine(text); got != want {
			t.Errorf("%q: expected %q, got %q", text, want, got)
		}
	}
}
