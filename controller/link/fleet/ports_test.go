package fleet

import (
	"crypto/ed25519"
	"slices"
	"testing"
)

func TestLoginAtAnotherPortForgetsTheEarlierOnes(t *testing.T) {
	store := pinStore{dir: t.TempDir()}
	logIn := func(k linkKey, agent byte, arrivedAt string) linkKey {
		t.Helper()
		p := &pin{Agent: slices.Repeat([]byte{agent}, ed25519.PublicKeySize), Connection: "10.0.0.1 40000 10.0.0.2 " + arrivedAt}
		if err := store.save(k, p); err != nil {
			t.Fatal(err)
		}
		if err := store.forgetOtherPorts(k, p); err != nil {
			t.Fatal(err)
		}
		return k
	}
	expect := func(known bool, keys ...linkKey) {
		t.Helper()
		for _, k := range keys {
			if p, err := store.load(k); err != nil || (p != nil) != known {
				t.Errorf("%v: expected known to be %v, got %v and %v", k, known, p, err)
			}
		}
	}

	direct := logIn(linkKey{host: "web", port: 22, user: "ops"}, 1, "22")
	translated := logIn(linkKey{host: "gateway", port: 8022, user: "ops"}, 1, "22")
	other := logIn(linkKey{host: "db", port: 22, user: "ops"}, 2, "22")
	logIn(direct, 1, "22")
	expect(true, direct, translated, other)

	moved := logIn(linkKey{host: "web", port: 2222, user: "ops"}, 1, "2222")
	expect(false, direct, translated)
	expect(true, moved, other)
}
