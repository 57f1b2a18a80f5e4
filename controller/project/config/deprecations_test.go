package config

import (
	"strings"
	"testing"
)

func TestDeprecatedSourcesWarn(t *testing.T) {
	for _, c := range []struct{ ini, env, want string }{
		{ini: "valid=1"},
		{ini: "deprecated=1", want: "[testing]deprecated"},
		{ini: "deprecated=1", env: "ANSIBLE_TEST_ENTRY"},
		{ini: "deprecated=1", env: "ANSIBLE_TEST_ENTRY_D", want: "ANSIBLE_TEST_ENTRY_D"},
		{ini: "deprecated=1\nvalid2=1", want: "[testing]deprecated _Z_TEST_ENTRY_2"},
	} {
		cfg, _, err := load(t, "[testing]\n"+c.ini+"\n", map[string]string{c.env: "1"})
		if err != nil {
			t.Fatal(err)
		}
		var names []string
		for _, d := range cfg.Deprecations() {
			names = append(names, strings.TrimSuffix(d.Msg, " option. Reason: for testing\nAlternatives: nothing"))
		}
		if got := strings.Join(names, " "); got != c.want {
			t.Errorf("with %q and %q, got warnings for %q, want %q", c.ini, c.env, got, c.want)
		}
	}
}
