package decide

import (
	"fmt"
	"slices"
	"testing"
)

func TestPortUsesAreThoseOfThisHostThatAreNotListeners(t *testing.T) {
	for content, want := range map[string]string{
		"server { listen 127.0.0.1:7403; location / { proxy_pass http://127.0.0.1:8403; } }": "[{8403 proxy_pass true}]",
		"DATABASE_URL=postgres://app:x@localhost:5433/app":                                   "[{5433 DATABASE_URL true}]",
		"  server a [::1]:80 check":                                                          "[{80 server true}]",
		"server 192.0.2.7:81":                                                                "[{81 server true}]",
		"DB_PORT=5432":                                                                       "[{5432 DB_PORT false}]",
		"server 192.0.2.8:81":                                                                "[]",
		"# proxy_pass http://localhost:81":                                                   "[]",
		"bind-address = 127.0.0.1:81":                                                        "[]",
		"ExecStart=/bin/app --listen 127.0.0.1:81":                                           "[]",
		"- 127.0.0.1:8080:80":                                                                "[]",
		"tcp dport 8080 accept":                                                              "[]",
		"port 99999":                                                                         "[]",
	} {
		if got := fmt.Sprint(PortUses([]byte(content), []string{"192.0.2.7"})); got != want {
			t.Errorf("%q: expected %s, got %s", content, want, got)
		}
	}
}

func TestServiceDoesNotListenOnThePortOfItsBackend(t *testing.T) {
	for content, want := range map[string]bool{
		"listen 127.0.0.1:81;": true,
		"port = 81":            true,
		"address=0.0.0.0:81":   true,
		"server { listen 80; location / { proxy_pass http://127.0.0.1:81; } }": false,
		"# listen 81": false,
	} {
		if MayListenOn([]byte(content), 81) != want {
			t.Errorf("%q: expected %t", content, want)
		}
	}
}

func TestOnlyStrictDependenciesAreRequiredUnits(t *testing.T) {
	got := RequiredUnits([]byte("After=a.service\nRequires=b.service c.socket\n#BindsTo=d.service\n"))
	if want := []string{"b.service", "c.socket"}; !slices.Equal(got, want) {
		t.Errorf("expected %q, got %q", want, got)
	}
}

func TestNewPluginsHaveTheNamesThatDataUses(t *testing.T) {
	got := NewPlugins([]byte("plugin_load_add=ha_sphinx"), []byte("plugin-load=ha_sphinx;ha_archive.so;auth_ed25519\nwait_timeout=1000"))
	if want := []string{"archive", "ed25519"}; !slices.Equal(got, want) {
		t.Errorf("expected %q, got %q", want, got)
	}
}
