package extensions

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"volant/e2e/harness"
	"volant/internal/testkit/testneed"
)

// TestAgentlessResults checks results, errors and the record of a host without an agent under the default behavior.
func TestAgentlessResults(t *testing.T) { agentlessResults(t, harness.Reference(t)) }

func TestAgentlessResultsNewest(t *testing.T) { agentlessResults(t, testneed.NewestCore(t)) }

func agentlessResults(t *testing.T, core string) {
	t.Helper()
	plugin, err := os.ReadFile("testdata/kinds/connection_plugins/kinds_connection.py")
	if err != nil {
		t.Fatal(err)
	}
	l := harness.ProjectWith(t, map[string]string{"connection_plugins/kinds_connection.py": string(plugin), "site.yml": `- hosts: all
  gather_facts: false
  connection: kinds_connection
  vars: {ansible_python_interpreter: /usr/bin/python3}
  tasks:
    - {ping: {data: crash}, register: crashed, ignore_errors: true}
    - assert: {that: "'ansible_parsed' not in crashed"}
    - include_role: {name: missing, rescuable: false}
`})
	volant := func(args ...string) (string, int) {
		return l.RunEnv(append(slices.Clone(l.Env), "VOLANT_ANSIBLE_CORE="+core), 5*time.Minute, "volant", args...)
	}
	site := filepath.Join(l.Home, "site.yml")
	out, code := volant("playbook", "-i", "agentless,", site)
	l.Want(out, code, 4, "[ERROR]: Task failed: Module failed: boom\n", "All assertions passed")
	if strings.Contains(out, `"ansible_parsed"`) {
		t.Errorf("want no ansible_parsed, got:\n%s", out)
	}

	out, code = volant("runs", "show", "last")
	l.Want(out, code, 0, "state        failed\n", "behavior     2.19\n", "core         2.")
	out, _ = volant("runs", "show", "last", "--json")
	var runs []struct {
		Spent struct{ Host int } `json:"spent_milliseconds"`
	}
	if err := json.Unmarshal([]byte(out), &runs); err != nil || len(runs) != 1 || runs[0].Spent.Host == 0 {
		t.Errorf("want one run with module time, got error %v and:\n%s", err, out)
	}

	out, code = volant("check", site)
	l.Want(out, code, 4, "With `rescuable: false`, the run ends if the include is reached.")
}
