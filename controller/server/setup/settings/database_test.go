package settings

import "testing"

func TestDatabaseURLWithSeveralHosts(t *testing.T) {
	for text, want := range map[string]bool{
		"postgres://volant@db1:5432,db2:5432/volant?target_session_attrs=read-write": true,
		"postgresql://volant:secret@db1:5433,db2/volant":                             true,
		"postgres://volant@[2001:db8::1]:5432,[2001:db8::2]:5432/volant":             true,
		"postgres:///volant?host=/run/postgresql":                                    true,
		"postgres://volant:pass/word@db1,db2/volant":                                 false,
		"postgres://db1,db2:port/volant":                                             false,
	} {
		if got := isDatabaseURL(text); got != want {
			t.Errorf("isDatabaseURL(%q) = %v, want %v", text, got, want)
		}
	}
}
