package native

import (
	"os"
	"testing"

	"volant/hostagent/modules/sandbox"
	"volant/internal/fileid"
	"volant/internal/testkit/testwait"
)

func TestNISLinesAreDetected(t *testing.T) {
	for text, want := range map[string]bool{"www-data:x:33:\n\n": true, "root:x:0:\n+:::": false, " -games\n": false} {
		if withoutNIS([]byte(text)) != want {
			t.Errorf("%q: want %v", text, want)
		}
	}
}

func TestNamesFollowTheOrderOfNSSwitch(t *testing.T) {
	sandbox.New(t)
	dir := t.TempDir()
	t.Setenv("PATH", dir)
	for _, c := range []struct{ sources, answer, want string }{
		{"files other", "one", "root"}, {"other files", "one", "one"}, {"other files", "two", "two"}, {"files [SUCCESS=continue] other", "three", "three"},
	} {
		must(t, os.WriteFile(dir+"/getent", []byte("#!/bin/sh\necho "+c.answer+":x:0:0::/:\n"), 0o755))
		if conf, _ := os.ReadFile("/etc/nsswitch.conf"); string(conf) != "passwd:"+c.sources {
			must(t, os.WriteFile("/etc/nsswitch.conf", []byte("passwd:"+c.sources), 0o644))
			testwait.Until(t, "files to settle", fileid.Stat(t.TempDir()).Settled)
		}
		forgetNames()
		if got := UserName(0); got != c.want {
			t.Errorf("%s: got %s, expected %s", c.sources, got, c.want)
		}
	}
}
