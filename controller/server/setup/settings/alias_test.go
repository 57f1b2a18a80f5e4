package settings

import (
	"strings"
	"testing"
)

func TestAliasesSetTheSameSettings(t *testing.T) {
	for _, c := range []struct{ key, alias, value string }{
		{"max_concurrent_runs", "runs_at_once", "3"},
		{"encryption_key_file", "seal_key", "/etc/volant/key"},
		{"trusted_proxies", "proxies", "[10.0.0.0/8]"},
		{"session_lifetime", "sessions", "12h"},
		{"retention", "keep", "{results: 30d}"},
	} {
		current, old := c.key+": "+c.value+"\n", c.alias+": "+c.value+"\n"
		changed, restart, err := parsed(t, "{}").Reloaded(parsed(t, old))
		if got := strings.Join(append(changed, restart...), ","); err != nil || got != c.key {
			t.Errorf("expected %s to set %s, got %q, %v", c.alias, c.key, got, err)
		}
		if changed, restart, err := parsed(t, old).Reloaded(parsed(t, current)); err != nil || len(changed)+len(restart) > 0 {
			t.Errorf("expected no change from renaming %s, got %q, %q, %v", c.alias, changed, restart, err)
		}
		for _, both := range []string{current + old, old + current} {
			if _, err := Parse(t.TempDir(), []byte(both)); err == nil || !strings.Contains(err.Error(), "Use only "+c.key) {
				t.Errorf("expected an error for %q, got %v", both, err)
			}
		}
	}
}

func TestOutcomeAliases(t *testing.T) {
	s := parsed(t, "notify: {ops: {webhook: {url: 'https://example.com/hook'}, on: [recovered, no_hosts, failed]}}")
	if got := strings.Join(s.Notify["ops"].On, ","); got != "ok,no hosts,failed" {
		t.Errorf("expected the outcomes ok, no hosts and failed, got %q", got)
	}
}
