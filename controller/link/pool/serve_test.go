package pool

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"volant/bootstrap"
	"volant/internal/testkit/testneed"
)

// TestNoAgentForwarding: a kept connection does not forward the ssh-agent, whatever the run did.
func TestNoAgentForwarding(t *testing.T) {
	testneed.Programs(t, "ssh")
	for _, args := range []string{"-A", "-o ForwardAgent=yes"} {
		ssh := filepath.Join(t.TempDir(), "ssh") // prints the settings of the login, and connects nowhere
		script := "#!/bin/sh\n[ \"$1\" = -v ] || exec ssh -G \"$@\"\nssh -G \"$@\" > \"$0.settings\"\nexit 255\n"
		if err := os.WriteFile(ssh, []byte(script), 0o700); err != nil {
			t.Fatal(err)
		}
		o := bootstrap.Options{Host: "127.0.0.1", User: "ana", SSH: bootstrap.SSHOpen, Executable: ssh, SSHArgs: "-F none", ExtraArgs: args}
		_, failed := dialer{}.dial(t.Context(), Host{SSH: &o})
		if settings, err := os.ReadFile(ssh + ".settings"); !strings.Contains(string(settings), "forwardagent no\n") {
			t.Errorf("with %s, forwarding is not off: %v, %v", args, err, failed)
		}
	}
}
