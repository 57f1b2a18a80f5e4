package main

import (
	"strings"
	"testing"
)

func TestGroupsIncludeTheTestsThatCoverAChange(t *testing.T) {
	t.Chdir(t.TempDir())
	for file, content := range map[string]string{
		"go.mod":                "module volant\n",
		"slow.txt":              "server # a comment\n\ncompare rule\ncompare docs/*.md\n",
		"docs/a guide.md":       "",
		"compare/e2e_test.go":   "package compare",
		"harness/harness.go":    `package harness; import _ "testing"; const dir = "VOLANT_BIN"`,
		"plays/plays_test.go":   `package plays; import _ "volant/harness"`,
		"rule/rule.go":          "package rule",
		"server/server_test.go": `package server_test; import _ "volant/service"`,
		"service/service.go":    `package service; import _ "volant/rule"`,
	} {
		write(t, file, content)
	}

	// The order is compare, harness, plays, rule, server, service.
	for changed, want := range map[string]string{
		"":                      "omitted programs programs unchanged omitted unchanged",
		"rule/rule.go":          "affected programs programs changed affected changed",
		"rule/embedded/page.js": "affected programs programs changed affected changed",
		"rule/rule_test.go":     "omitted programs programs changed omitted unchanged",
		"service/testdata/a":    "omitted programs programs unchanged omitted changed",
		"server/server_test.go": "omitted programs programs unchanged changed unchanged",
		"docs/a guide.md":       "affected programs programs unchanged omitted unchanged",
		"go.mod":                "affected affected affected affected affected affected",
	} {
		printed, err := report([]byte(changed+"\n"), "groups", "slow.txt")
		if err != nil {
			t.Fatal(err)
		}
		var groups []string
		for line := range strings.Lines(printed) {
			groups = append(groups, strings.Fields(line)[0])
		}
		if strings.Join(groups, " ") != want {
			t.Errorf("after a change of %q, expected %s, got:\n%s", changed, want, printed)
		}
	}

	const want = "stale.txt:1: renamed matches no file"
	if printed, _ := report(nil, "groups", write(t, "stale.txt", "server renamed\n")); !strings.Contains(printed, want) {
		t.Errorf("expected %q, got %q", want, printed)
	}
}
