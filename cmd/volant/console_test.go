package main

import (
	"strings"
	"testing"
)

// TestConsole: commands from a pipe run one after the other, each as the ones before have set.
func TestConsole(t *testing.T) {
	lines := []struct{ line, want string }{
		{"list", "one\ntwo\n"},
		{"debug msg='{{ inventory_hostname }}'", "\"msg\": \"two\""},
		{"cd two", ""},
		{"list", "two\n"},
		{"cd three", "no host matched\n"},
		{"!echo is $((40 + 2))", "two | CHANGED | rc=0 >>\nis 42\n"},
		{"echo a | tr a b", "two | CHANGED | rc=0 >>\nb\n"},
		{"check yes", "check mode changed to True\n"},
		{"command true", "two | SKIPPED\n"},
		{"forks 0", "Usage: forks NUMBER (at least 1)\n"},
		{"forks 7", ""},
		{"become yes", ""},
		{"# a comment", ""},
		{"fail msg=on", "two | FAILED! => {"},
		{"exit", "\nAnsible-console was exited.\n"},
	}
	var input strings.Builder
	for _, l := range lines {
		input.WriteString(l.line + "\n")
	}
	out, code := program(t, t.TempDir(), input.String()+"debug msg=late\n", nil, "ansible-console", "-i", "one,two", "-c", "local", "-u", "me", "-e", "ansible_become=false ansible_python_interpreter=/usr/bin/python3")
	parts := strings.Split(out, "me@")
	if code != 0 || len(parts) != len(lines)+1 {
		t.Fatalf("exit %d, %d prompts\n%s", code, len(parts)-1, out)
	}
	for i, l := range lines {
		prompt, said, _ := strings.Cut(parts[i+1], " (")
		if _, text, _ := strings.Cut(said, " "); l.want == "" && text != "" || !strings.Contains(text, l.want) {
			t.Errorf("%s on %s: %q, want %q", l.line, prompt, text, l.want)
		}
	}
	if last := parts[len(parts)-1]; !strings.HasPrefix(last, "two (1)[f:7]# ") {
		t.Errorf("the last prompt: %q", last)
	}
}
