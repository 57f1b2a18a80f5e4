package native

import (
	"slices"
	"testing"

	"volant/internal/py/value"
)

// TestLogHidesSecrets expects a task's secrets to be masked, also where the line would quote them.
func TestLogHidesSecrets(t *testing.T) {
	const secret = `hunter\2'"`
	c := &Call{Env: &Env{Secrets: []string{secret}}}
	line := c.logLine(value.DictOf("stdin", secret, "argv", value.ListOf("echo", "x"+secret), "chdir", "/tmp"), nil, nil)
	if want := []string{"********", "['echo', 'x********']", "/tmp"}; !slices.Equal(line.texts, want) {
		t.Errorf("got %q, want %q", line.texts, want)
	}
}

// TestPasswordsAreHiddenAsInPython: the values are those of heuristic_log_sanitize.
func TestPasswordsAreHiddenAsInPython(t *testing.T) {
	for in, want := range map[string]string{
		"":                             "",
		"plain: text":                  "plain: text",
		"a@b":                          "a@b",
		"http://user:geheim@host/":     "http://user:********@host/",
		"user:geheim@host":             "user:********@host",
		"pw: user:secret@host":         "pw: user:********@host",
		"u:p@h u:p@h":                  "u:p@h u:********@h",
		"https://a:b@c https://d:e@f":  "https://a:********@c https://d:********@f",
		"ssh://git@host/x a@b":         "ssh:********@b",
		"http://h:80/ mail user@host":  "http://h:********@host",
		"x http://u@h http://u:pw@h y": "x http:********@h http://u:********@h y",
		"ä:ö@ü":                        "ä:ö@ü",
	} {
		if got := withoutPasswords(in); got != want {
			t.Errorf("%q: %q, not %q", in, got, want)
		}
	}
}
