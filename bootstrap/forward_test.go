package bootstrap

import (
	"net"
	"os"
	"path/filepath"
	"testing"
)

// TestForwards: the ssh-agent is lent where ssh would forward it, and there is one.
func TestForwards(t *testing.T) {
	home := t.TempDir()
	if err := os.Mkdir(filepath.Join(home, ".ssh"), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(home, ".ssh", "config"), []byte("Host trusted\n  ForwardAgent yes\nMatch final host late\n  ForwardAgent yes\nHost other\n  ForwardAgent $OTHER_AGENT\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	mine, other, its := filepath.Join(home, "agent"), filepath.Join(home, "other"), filepath.Join(home, "its")
	for _, socket := range []string{mine, other, its} {
		l, err := net.Listen("unix", socket)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = l.Close() })
	}
	for name, c := range map[string]struct {
		o    Options
		want string
	}{
		"nobody asks":       {Options{Host: "h", AuthSock: mine}, ""},
		"-A":                {Options{Host: "h", AuthSock: mine, ExtraArgs: "-A"}, mine},
		"-A, no agent":      {Options{Host: "h", ExtraArgs: "-A"}, ""},
		"-o":                {Options{Host: "h", AuthSock: mine, CommonArgs: "-o ForwardAgent=yes"}, mine},
		"a path":            {Options{Host: "h", CommonArgs: "-o ForwardAgent=~/agent"}, mine},
		"configured":        {Options{Host: "trusted", AuthSock: mine}, mine},
		"in the last pass":  {Options{Host: "late", AuthSock: mine}, mine},
		"configured, not":   {Options{Host: "trusted", AuthSock: mine, ExtraArgs: "-a"}, ""},
		"a variable":        {Options{Host: "other"}, other},
		"IdentityAgent":     {Options{Host: "h", AuthSock: mine, CommonArgs: "-A -o IdentityAgent=" + its}, its},
		"a pipe to nowhere": {Options{Host: "h", AuthSock: mine, ExtraArgs: "-A", Command: []string{"docker"}}, ""},
	} {
		c.o.HomeDir, c.o.Getenv = home, func(name string) (string, bool) { return other, name == "OTHER_AGENT" }
		c.o.SSHArgs = "-F " + filepath.Join(home, ".ssh", "config") // without /etc/ssh/ssh_config
		if got := new(Shared).Extras(t.Context(), c.o).Agent; got != c.want {
			t.Errorf("%s: %v", name, got)
		}
		if s, err := resolve(t, c.o); err != nil || len(c.o.Command) == 0 && s.forward != c.want {
			t.Errorf("%s: %q, %v", name, s.forward, err)
		}
	}
}

func BenchmarkExtras(b *testing.B) {
	o := Options{Host: "h1", Port: 2222, User: "deploy", AuthSock: "/run/mine", HomeDir: b.TempDir(), CommonArgs: "-o UserKnownHostsFile=/x -o StrictHostKeyChecking=yes", Shared: new(Shared)}
	b.ReportAllocs()
	for b.Loop() {
		o.Shared.Extras(b.Context(), o)
	}
}
