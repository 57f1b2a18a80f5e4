package bootstrap

import (
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"volant/internal/testkit/testneed"
)

// The results must be the same from the built-in parser and from "ssh -G".
func TestExtras(t *testing.T) {
	testneed.Programs(t, "ssh")
	for _, name := range []string{"X_A", "X_B", "Y"} {
		t.Setenv(name, "local")
	}
	for _, c := range []struct {
		config, args, env string
		ports             int
	}{
		{config: "SendEnv Y X_*", env: "X_A=local X_B=local Y=local"},
		{config: "SendEnv X_* Y\nSendEnv -X*", env: "Y=local"},
		{config: "SendEnv -Y", args: "-o SendEnv=Y -o SendEnv=X_A", env: "X_A=local"},
		{config: "SendEnv Y\nSetEnv Y=set \"Z=a b\"\nSetEnv LATE=1", env: "Y=set Z=a b"},
		{config: "SetEnv Y=file", args: "-o SetEnv=Z=", env: "Z="},
		{config: "Host other\nSendEnv Y\nLocalForward 1 a:1"},
		{config: "Match exec true\nSendEnv Y\nRemoteForward 1 a:1", env: "Y=local", ports: 1},
		{config: "LocalForward 1 a:1\nRemoteForward 2 a:2\nDynamicForward 3", ports: 3},
		{args: "-L 1:a:1 -R2:a:2 -CD 3 -R 4", ports: 4},
		{config: "LocalForward 1 a:1\nClearAllForwardings yes", args: "-R 2:a:2"},
		{config: "Tunnel no"},
	} {
		file := filepath.Join(t.TempDir(), "config")
		if err := os.WriteFile(file, []byte(c.config+"\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		asking := new(Shared)
		asking.AlwaysAsk()
		for s, home := range map[*Shared]string{new(Shared): t.TempDir(), asking: accountHome()} {
			got := s.Extras(t.Context(), Options{Host: "h", HomeDir: home, Getenv: os.LookupEnv, SSHArgs: "-F " + file, ExtraArgs: c.args})
			var env []string
			for _, v := range got.Env {
				env = append(env, v.Name+"="+v.Value)
			}
			if strings.Join(env, " ") != c.env || len(got.Ports) != c.ports {
				t.Errorf("%q with %q, asking ssh %t: got %+v, want %q and %d forwards", c.config, c.args, s == asking, got, c.env, c.ports)
			}
		}
	}
}

func TestX11NeedsADisplay(t *testing.T) {
	for _, c := range []struct {
		args, display string
		want          bool
	}{{"-X", ":1", true}, {"-x -X", ":1", true}, {"-Y", "", false}, {"-Y -x", ":1", false}, {"", ":1", false}} {
		t.Setenv("DISPLAY", c.display)
		o := Options{Host: "h", HomeDir: t.TempDir(), Getenv: os.LookupEnv, SSHArgs: "-F none " + c.args}
		if got := new(Shared).Extras(t.Context(), o).X11; got != c.want {
			t.Errorf("%q with the display %q: expected %t, got %t", c.args, c.display, c.want, got)
		}
	}
}

func TestExtrasDifferByHost(t *testing.T) {
	file := filepath.Join(t.TempDir(), "config")
	for _, block := range []string{"Host b", "Host * !a", "Match host b"} {
		if err := os.WriteFile(file, []byte(block+"\nSetEnv A=1\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		s := new(Shared)
		for _, host := range []string{"a", "b", "a"} {
			o := Options{Host: host, SSHArgs: "-F " + file}
			if host == "a" {
				s.Destination(t.Context(), o) // it reads the files that the hosts share
			}
			if got := s.Extras(t.Context(), o).Env; (len(got) == 1) != (host == "b") {
				t.Errorf("%s: %s got %v", block, host, got)
			}
		}
	}
}

func TestOnlyALiveAgentIsForwarded(t *testing.T) {
	testneed.Programs(t, "ssh")
	socket := filepath.Join(t.TempDir(), "s")
	o := Options{Host: "h", HomeDir: t.TempDir(), AuthSock: socket, SSHArgs: "-F none -A"}
	l, err := net.Listen("unix", socket)
	if err != nil {
		t.Fatal(err)
	}
	if got := new(Shared).Extras(t.Context(), o).Agent; got != socket {
		t.Errorf("expected the agent %s, got %q", socket, got)
	}
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
	if got := new(Shared).Extras(t.Context(), o).Agent; got != "" {
		t.Errorf("expected no agent after its end, got %q", got)
	}
}
