package reach_test

import (
	"os"
	"path/filepath"
	"testing"

	"volant/controller/link/reach"
)

func TestBecomeOnOutboundHostsHasTheConnectionTimeout(t *testing.T) {
	const hosts = `all:
  hosts: {usual: {}, slow: {ansible_timeout: 60}}
  vars:
    ansible_connection: volant.relay
    volant_relay: relay.sock
    volant_agent_key: AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA=
`
	s := &settings{dir: t.TempDir(), flags: []string{"--become", "--become-user=postgres"}}
	if err := os.WriteFile(filepath.Join(s.dir, "hosts.yml"), []byte(hosts), 0o600); err != nil {
		t.Fatal(err)
	}
	cfg, _, store, engine := s.store(t)
	how := &reach.Settings{Login: s.login(t, cfg), Config: cfg, Becomes: []string{"sudo"}}
	keywords := how.Login.Keywords()

	for name, want := range map[string]int64{"usual": 12, "slow": 62} {
		c, err := store.Host(name, s.dir)
		if err != nil {
			t.Fatal(err)
		}
		variables := &hostVars{c, engine.Scope(t.Context(), c, store.ScopeOptions(c, nil)), map[string]int{}}
		target, err := how.Host(name, &keywords, variables).Target(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		if target.Become.Timeout != want {
			t.Errorf("%s: expected become to wait %d seconds, got %d", name, want, target.Become.Timeout)
		}
	}
}
