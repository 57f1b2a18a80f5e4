package record

import (
	"strings"
	"testing"

	"volant/controller/report/events"
	"volant/internal/masking"
	"volant/internal/py/value"
)

func TestDiffOfAnEditHasOnlyChangedLines(t *testing.T) {
	sides := func(before, after any) *value.Dict { return value.DictOf("before", before, "after", after) }
	edit := sides("n 1\nauth other\n", "n 2\nauth other\n")
	const header = "--- before\n+++ after\n"

	for name, c := range map[string]struct {
		action string
		diff   *value.Dict
		want   string
	}{
		"an edit":          {"community.general.ini_file", edit, header + "@@ -1 +1 @@\n-n 1\n+n 2\n\n"},
		"a template":       {"ansible.builtin.template", edit, header + "@@ -1,2 +1,2 @@\n-n 1\n+n 2\n auth other\n\n"},
		"no change":        {"lineinfile", sides("auth other\n", "auth other\n"), ""},
		"no final newline": {"lineinfile", sides("auth other", "auth other\nn 1\n"), header + "@@ -1,0 +2 @@\n+n 1\n\n"},
		"only the newline": {"replace", sides("n", "n\n"), header + "@@ -1 +1 @@\n-n\n\\ No newline at end of file\n+n\n\n"},
		"a prepared diff":  {"own", value.DictOf("prepared", events.DiffText(edit)), header + "@@ -1,2 +1,2 @@\n-n 1\n+n 2\n\n"},
		"packages":         {"apt", value.DictOf("prepared", "Installed:\n  jq\n"), "Installed:\n  jq\n"},
		"attributes": {
			"file", sides(value.DictOf("a", "1", "path", "/x"), value.DictOf("a", "2", "path", "/x")),
			header + "@@ -1,4 +1,4 @@\n {\n-    \"a\": \"1\",\n+    \"a\": \"2\",\n     \"path\": \"/x\"\n }\n\n",
		},
	} {
		if got := DiffText(c.action, c.diff); got != c.want {
			t.Errorf("%s: expected the diff %q, got %q", name, c.want, got)
		}

		s, result := &Secrets{masking.New()}, value.DictOf("diff", c.diff)
		s.shortenDiffs(result, c.action)
		body := s.body(result.Lookup("diff"))
		if events.DiffText(decode(body)) != c.want || strings.Contains(string(body), "other") != strings.Contains(c.want, "other") {
			t.Errorf("%s: expected only the diff %q in the record, got %s", name, c.want, body)
		}
	}
}
