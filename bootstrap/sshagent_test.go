package bootstrap

import (
	"crypto/ed25519"
	"encoding/pem"
	"os"
	"strings"
	"testing"

	"golang.org/x/crypto/ssh"

	"volant/internal/testkit/testneed"
)

func TestSSHAgentGetsAKeyOnceAndEnds(t *testing.T) {
	testneed.Programs(t, "ssh-agent")
	warn := func(text string) { t.Log(text) }
	started, err := OpenSSHAgent(t.Context(), "auto", "ssh-agent", warn)
	if err != nil {
		t.Fatal(err)
	}
	defer started.Close()
	named, err := OpenSSHAgent(t.Context(), started.Socket, "", warn)
	if err != nil {
		t.Fatal(err)
	}
	block, err := ssh.MarshalPrivateKey(ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize)), "")
	if err != nil {
		t.Fatal(err)
	}
	for _, a := range []*SSHAgent{named, started} {
		if _, added, err := a.Add(string(pem.EncodeToMemory(block)), "", 0); err != nil || added != (a == named) {
			t.Errorf("got added=%v, %v; want the key added only the first time", added, err)
		}
		a.Close()
	}
	if _, err := os.Stat(started.Socket); err == nil {
		t.Error("the socket exists after Close, want it removed")
	}
}

func TestSSHAgentFailures(t *testing.T) {
	for _, c := range []struct{ setting, program, want string }{
		{"auto", "/nonexistent/ssh-agent", "cannot find ssh-agent binary"},
		{"auto", "/bin/false", "terminated prematurely"},
		{t.TempDir() + "/none", "", "Could not communicate with ssh-agent"},
	} {
		if _, err := OpenSSHAgent(t.Context(), c.setting, c.program, func(string) {}); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s, %s: got %v, want %q", c.setting, c.program, err, c.want)
		}
	}
}
