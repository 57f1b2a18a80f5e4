package home

import (
	"crypto/ed25519"
	"path/filepath"
	"testing"
)

// TestCloneCallsOnlyItsImageServer expects a clone of an image to call the server that the image was enrolled at, as a new
// host, and no server that a controller added over SSH.
func TestCloneCallsOnlyItsImageServer(t *testing.T) {
	h := Home(filepath.Join(t.TempDir(), "home"))
	if err := h.Open(); err != nil {
		t.Fatal(err)
	}
	if _, err := h.LoadKey("image"); err != nil {
		t.Fatal(err)
	}
	key := func(b byte) ed25519.PublicKey {
		k := make(ed25519.PublicKey, ed25519.PublicKeySize)
		k[0] = b
		return k
	}
	for i, overSSH := range []bool{false, true} {
		c := Call{Addresses: []string{"relay:1"}, Relay: key(byte(i)), Controllers: []Called{{Key: key(9)}}, OverSSH: overSSH, Token: "t"}
		if err := h.AddCall(c); err != nil {
			t.Fatal(err)
		}
		if err := h.SaveJoined(Joined{Relay: c.Relay, Name: "image"}); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := h.LoadKey("clone"); err != nil {
		t.Fatal(err)
	}
	calls, err := h.Calls()
	if err != nil || len(calls) != 1 || calls[0].OverSSH || calls[0].Token != "t" {
		t.Errorf("%+v, %v", calls, err)
	}
	if h.Joined(key(0)) != nil {
		t.Error("the clone takes itself for the image")
	}
}

func TestOnlyTheHostChangesItsProxy(t *testing.T) {
	h, key := Home(t.TempDir()), make([]byte, 32)
	for _, step := range []struct {
		proxy   string
		overSSH bool
		want    string
	}{{"http://p:1", false, "http://p:1"}, {"", true, "http://p:1"}, {"", false, ""}} {
		if err := h.AddCall(Call{Addresses: []string{"relay:1"}, Relay: key, Controllers: []Called{{Key: key}}, Proxy: step.proxy, OverSSH: step.overSSH}); err != nil {
			t.Fatal(err)
		}
		if calls, err := h.Calls(); err != nil || calls[0].Proxy != step.want {
			t.Errorf("after %+v: expected that proxy, got %+v, %v", step, calls, err)
		}
	}
}
