package jobruns_test

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// closingPort returns a local port that closes each connection.
func closingPort(t *testing.T) int {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = listener.Close() })
	go func() { // it ends when the listener is closed
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			_ = conn.Close()
		}
	}()
	return listener.Addr().(*net.TCPAddr).Port
}

func TestSlicingDoesNotChangeTheResultWithAnUnreachableHost(t *testing.T) {
	t.Parallel()
	s := newStagesSite(t, map[string]string{
		"volant.yml": "defaults: {inventory: fleet, playbook: site.yml}\njobs: {whole: {}, pairs: {slice_size: 2}, single: {slice_size: 1}}\n",
		"fleet":      fmt.Sprintf("h[1:3] ansible_connection=local\nh4 ansible_host=127.0.0.1 ansible_port=%d\n", closingPort(t)),
		"site.yml":   "- hosts: all\n  gather_facts: false\n  tasks:\n    - raw: 'true'\n",
	})
	var token struct{ Secret string }
	s.api("ana", "/account/tokens", `{"name": "ci", "scope": "admin"}`, &token)
	home := t.TempDir()
	writeTree(t, home, map[string]string{"token": token.Secret})
	volant := func(command, job string) (output string, code int) {
		cmd := exec.CommandContext(t.Context(), filepath.Join(os.Getenv("VOLANT_BIN"), "volant"), command, "--on", s.address, "infra/"+job)
		cmd.Env = append(os.Environ(), "HOME="+home, "VOLANT_REPORT_TOKEN_FILE="+filepath.Join(home, "token"))
		out, _ := cmd.CombinedOutput() // the exit code has the error
		return string(out), cmd.ProcessState.ExitCode()
	}

	for _, job := range []string{"whole", "pairs", "single"} {
		if out, code := volant("playbook", job); code != 4 {
			t.Errorf("%s: expected the exit code 4, got %d:\n%s", job, code, out)
		}
		if out, _ := volant("revisions", job); !strings.Contains(strings.ToLower(out), "released") {
			t.Errorf("%s: expected a released revision, got:\n%s", job, out)
		}
		s.says("/jobs/infra/"+job, "4 hosts in recent runs")
	}
}
