package extensions

import (
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"volant/e2e/harness"
	"volant/internal/testkit/testneed"
)

// TestCallbacksAsInCore compares the calls that a Python callback gets, and their order, with those
// under ansible-core.
func TestCallbacksAsInCore(t *testing.T) {
	testneed.Programs(t, "ssh")
	core := harness.Reference(t)
	bin, err := harness.Binaries()
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	if err := os.CopyFS(dir, os.DirFS("testdata/callbacks")); err != nil {
		t.Fatal(err)
	}
	nobody, err := net.Listen("tcp", "127.0.0.1:0") // who hangs up on ssh
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = nobody.Close() })
	go func() { // ends with the listener
		for {
			c, err := nobody.Accept()
			if err != nil {
				return
			}
			_ = c.Close()
		}
	}()
	hosts := fmt.Sprintf("[up]\nh[1:2] ansible_connection=local ansible_python_interpreter=%s/bin/python\n[down]\ngone ansible_host=127.0.0.1 ansible_port=%d ansible_ssh_common_args='-F none'\n",
		core, nobody.Addr().(*net.TCPAddr).Port) //nolint:forcetypeassert // it is one
	if err := os.WriteFile(filepath.Join(dir, "hosts"), []byte(hosts), 0o600); err != nil {
		t.Fatal(err)
	}
	env := append(os.Environ(), "VOLANT_ANSIBLE_CORE="+core, "ANSIBLE_SSH_RETRIES=0", "HOME="+t.TempDir(), harness.RemoteTmp)
	for _, name := range []string{"ANSIBLE_ASYNC_DIR", "VOLANT_STATE_DIR", "XDG_CACHE_HOME"} {
		env = append(env, name+"="+filepath.Join(dir, "state"))
	}
	calls := func(program ...string) []string {
		if err := errors.Join(os.RemoveAll(filepath.Join(dir, "files")), os.Mkdir(filepath.Join(dir, "files"), 0o700)); err != nil {
			t.Fatal(err)
		}
		log := filepath.Join(dir, "calls")
		cmd := exec.CommandContext(t.Context(), program[0], append(program[1:], "-i", "hosts", "site.yml", "-e", "dir="+dir+"/files", "--diff")...)
		cmd.Dir, cmd.Env = dir, append(env, "CALLS="+log)
		out, _ := cmd.CombinedOutput() // hosts fail
		text, err := os.ReadFile(log)
		if err != nil {
			t.Fatalf("%v: %s\n%s", program, err, out)
		}
		return callsOf(t, string(text))
	}
	want := calls(filepath.Join(core, "bin", "ansible-playbook"))
	got := calls(filepath.Join(bin, "volant"), "playbook")
	if again := calls(filepath.Join(bin, "volant"), "playbook"); !slices.Equal(again, got) { // which starts Python early
		t.Errorf("expected the calls of the first run in the second, got:\n%s", strings.Join(again, "\n"))
	}
	for i := range max(len(want), len(got)) {
		switch {
		case i >= len(want):
			t.Errorf("a call too many: %s", got[i])
		case i >= len(got):
			t.Errorf("a call is missing: %s", want[i])
		case want[i] != got[i]:
			t.Fatalf("call %d is in ansible-core and here\n%s\n%s", i, want[i], got[i])
		}
	}
	if len(want) < 50 {
		t.Errorf("only %d calls", len(want))
	}
}

// callsOf are the calls of the callback in testdata, without what differs from run to
// run. Those of one task are in the order of hosts.
func callsOf(t *testing.T, text string) []string {
	t.Helper()
	// How ssh words a connection that is closed at once depends on its version and on timing.
	volatileFields := regexp.MustCompile(`"(start|end|delta|jid|ansible_job_id|results_file|after_header|src|_uses_shell)": ("[^"]*"|true)(, )?|(kex_exchange|Connection (closed|reset) by 127)[^"]*`)
	var out []string
	from := 0
	for line := range strings.Lines(text) {
		var call struct {
			Host   string
			Method string
			Args   json.RawMessage
		}
		if err := json.Unmarshal([]byte(line), &call); err != nil {
			t.Fatal(err, line)
		}
		if call.Method == "v2_runner_on_async_poll" { // the slower the machine, the more there are
			continue
		}
		shown := call.Host + " " + call.Method + " " + volatileFields.ReplaceAllString(string(call.Args), "")
		shown = strings.ReplaceAll(shown, `["h2", "h1"]`, `["h1", "h2"]`) // as they answered
		if call.Host == "" {
			slices.SortStableFunc(out[from:], byHost)
			out = append(out, shown)
			from = len(out)
			continue
		}
		out = append(out, shown)
	}
	slices.SortStableFunc(out[from:], byHost)
	return out
}

func byHost(a, b string) int {
	a, _, _ = strings.Cut(a, " ")
	b, _, _ = strings.Cut(b, " ")
	return strings.Compare(a, b)
}
