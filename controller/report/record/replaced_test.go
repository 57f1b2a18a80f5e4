package record

import (
	"strings"
	"testing"

	"volant/controller/report/events"
	"volant/internal/masking"
	"volant/internal/py/value"
)

func TestDiffHidesWhatASecretReplaces(t *testing.T) {
	s := &Secrets{masking.New()}
	s.Add("secret-two", "new-line-1\nnew-line-2\n")
	sides := func(before, after any) *value.Dict { return value.DictOf("before", before, "after", after) }
	long := strings.Repeat("x", maxText) + "\n1\n2\n3\n"

	for name, c := range map[string]struct {
		diff any
		want string // in the text of the diff
	}{
		"a line":         {sides("v1 old-value port=80\n", "v1 secret-two port=80\n"), "-v1 ******** (previous) port=80\n+v1 ******** port=80\n"},
		"another layout": {sides("a old-value\n", "b secret-two\n"), "-******** (previous)\n+b ********\n"},
		"a moved line":   {sides("pw=old-value\n1\n2\n", "1\n2\npw=secret-two\n"), "-pw=******** (previous)\n 1\n"},
		"several lines":  {sides("old-1\nold-2\nold-3\n", "new-line-1\nnew-line-2\n"), "-******** (previous)\n+********\n"},
		"an unchanged line": {
			value.ListOf(sides("a=old-value\nb=old-value\n", "a=secret-two\nb=old-value\n")), "+a=********\n b=********\n",
		},
		"a long file":     {sides(long+"pw=old-value\n", long+"pw=secret-two\n"), "-pw=******** (previous)\n"},
		"a prepared diff": {value.DictOf("prepared", "--- a\n+++ b\n-pw=old-value\n+pw=secret-two\n"), "--- a\n+++ b\n-pw=******** (previous)\n"},
		"dictionaries":    {sides(value.DictOf("v", "old-value", "n", "1"), value.DictOf("v", "secret-two", "n", "2")), `"n": "1"`},
		"a removed line":  {sides("a=1\nDB_PASSWORD=old-value old-rest\n", "a=1\n"), "-DB_PASSWORD=********\n"},
		"unknown secrets": {sides("password = old-1\n", "password = old-2\n"), "-password = ********\n+password = ******** (changed)\n"},
		"the same secret": {sides("secret-two port=80\n", "secret-two port=81\n"), "-******** port=80\n"},
		"no secret":       {sides("port=80\n", "port=81\n"), "-port=80\n"},
	} {
		original := value.Str(c.diff)
		result := value.DictOf("diff", c.diff)
		s.hideReplacedInDiffs(result)
		s.shortenDiffs(result, "template")

		body := s.body(result)
		if strings.Contains(string(body), "old-") || strings.Contains(string(body), "secret-two") {
			t.Errorf("%s: expected neither value in the record, got %.300s", name, body)
		}
		if got := events.DiffText(decode(s.body(result.Lookup("diff")))); !strings.Contains(got, c.want) {
			t.Errorf("%s: expected %q in the diff, got %.300q", name, c.want, got)
		}
		if value.Str(c.diff) != original {
			t.Errorf("%s: expected the task's own result to stay as it was", name)
		}
	}
}
