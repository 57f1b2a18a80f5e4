package guides

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"volant/e2e/harness"
)

var toolsDir = flag.String("tools", "", "the directory in which scripts/tools.sh has installed the tools")

// withRealTools reports whether to run a test of make check NAME=tools in this process. Several of
// the tools would contact their makers, so it runs in a network of its own.
func withRealTools(t *testing.T) bool {
	t.Helper()
	if *toolsDir == "" {
		t.Skip("needs Packer, OpenTofu, ansible-lint and Molecule: make check NAME=tools")
	}
	return harness.InPrivateNetwork(t)
}

// activate puts a directory of scripts/tools.sh on PATH. Volant finds ansible-core there.
func (s *shell) activate(name string) {
	s.t.Helper()
	s.must(fmt.Sprintf("unset VOLANT_ANSIBLE_CORE; PATH=%s/%s/bin:%s:/usr/sbin:/usr/bin:/sbin:/bin", *toolsDir, name, s.lab.Bin))
}

// expectRuns checks that it was Volant that ran n playbooks.
func (s *shell) expectRuns(n int) {
	s.t.Helper()
	records, err := filepath.Glob(filepath.Join(s.lab.Home, ".local/state/volant/records/2*"))
	if err != nil || len(records) != n {
		s.t.Errorf("expected %d records of runs, got %q, %v", n, records, err)
	}
}

// stopPool ends the pool that a run has started. It may still be starting when the run ends.
func (s *shell) stopPool() {
	s.t.Helper()
	s.must("until rm ~/.local/state/volant/pool*.sock 2>/dev/null; do sleep 0.1; done")
}

func TestToolsGuideForCI(t *testing.T) {
	t.Parallel()
	s := newShop(t, "process", "web1")
	s.open("tools.md").only("A CI job").rest()
	if report := s.must("cat report.xml"); !strings.Contains(report, "Write the greeting") {
		t.Errorf("expected the task in the report, got:\n%s", report)
	}

	for want, playbook := range map[string]string{
		"no-such-handler": "- {hosts: all, tasks: [{command: id, notify: no-such-handler}]}",
		"exit code 4":     "- {hosts: all, vars: {ansible_connection: volant.command, volant_command: 'false'}}",
	} {
		s.write("site.yml", playbook+"\n")
		report := s.must("! sh job.sh > job.log 2>&1 && cat report.xml")
		if !strings.Contains(report, `errors="1"`) || !strings.Contains(report, want) {
			t.Errorf("expected an error with %q in the report, got:\n%s", want, report)
		}
	}
}

func TestToolsGuideForRunner(t *testing.T) {
	t.Parallel()
	s := newShop(t, "process", "web1")
	s.must("PATH=$PATH:" + harness.Reference(t) + "/bin")
	s.open("tools.md").only("ansible-runner and AWX").rest()
	s.expectRuns(1)
}

func TestRealToolsOpenTofu(t *testing.T) {
	if !withRealTools(t) {
		return
	}
	s := newShop(t, "process", "web1")
	s.must("PATH=" + *toolsDir + "/opentofu/bin:$PATH")
	// OpenTofu waits for its pipes to close, so the pool must not hold them after the run.
	s.must("VOLANT_AGENT_LISTEN=none VOLANT_KEEP_CONNECTIONS=1h")
	s.open("tools.md").only("OpenTofu").rest()
	s.expectRuns(1)
	s.stopPool()
	s.must("mv ~/.local/state/volant ~/first-state") // or the pool that is ending could keep the next from starting

	s.write("~/.tofurc", fmt.Sprintf("provider_installation {\n  dev_overrides {\n    \"ansible/ansible\" = %q\n  }\n}\n", *toolsDir+"/providers"))
	s.write("main.tf", `terraform {
  required_providers {
    ansible = { source = "ansible/ansible" }
  }
}

resource "ansible_playbook" "shop" {
  name     = "web1"
  playbook = "site.yml"
  extra_vars = {
    for word in split(" ", trimspace(file("address"))) : split("=", word)[0] => split("=", word)[1]
  }
  var_files = ["login.yml"]
}

output "log" {
  value = ansible_playbook.shop.ansible_playbook_stdout
}
`)
	s.must("sed -n 's/^web1 //p' inventory > address; volant inventory -i inventory --host web1 > login.yml")
	out, code := s.run("tofu apply -auto-approve -no-color")
	s.lab.Want(out, code, 0, "ok=2    changed=0")
	s.expectRuns(1)
	s.stopPool()
}

func TestRealToolsMolecule(t *testing.T) {
	if !withRealTools(t) {
		return
	}
	s := newShell(t, harness.ProjectWith(t, nil))
	s.activate("2.19")
	store, err := os.MkdirTemp("", "volant-podman-") //nolint:usetesting // podman limits the length of these paths
	if err != nil {
		t.Fatal(err)
	}
	s.write("~/storage.conf", fmt.Sprintf("[storage]\ndriver = 'vfs'\ngraphroot = '%s/root'\nrunroot = '%[1]s/run'\n", store))
	s.write("~/containers.conf", fmt.Sprintf(`[containers]
default_ulimits = []
[network]
network_config_dir = '%s/net'
[engine]
runtime = 'runc'
cgroup_manager = 'cgroupfs'
events_logger = 'none'
tmp_dir = '%[1]s/tmp'
`, store))
	s.must("CONTAINERS_STORAGE_CONF=~/storage.conf CONTAINERS_CONF=~/containers.conf ANSIBLE_COLLECTIONS_PATH=" + os.Getenv("VOLANT_TEST_COLLECTIONS"))
	t.Cleanup(func() { s.must("podman rm --all --force --time 0; rm -rf " + store) })
	s.must("podman import --quiet " + *toolsDir + "/debian.tar localhost/debian-python")

	s.open("tools.md").only("Molecule").rest()
	out, code := s.run("volant runs list")
	s.lab.Want(out, code, 0, "create.yml", "converge.yml", "destroy.yml")

	s.write("molecule/default/converge.yml", "- hosts: all\n  tasks: [{name: Always changes, command: date}]\n")
	out, code = s.run("molecule test")
	s.lab.Want(out, code, 1, "Idempotence test failed", "Always changes")

	// An image that is committed after a run has nothing of Volant.
	s.must("podman run --detach --name image --network none localhost/debian-python sleep 600")
	s.must("ansible-playbook -i image, -c containers.podman.podman site.yml")
	if changes := s.must("podman diff image"); !strings.Contains(changes, "/root/greeting") || strings.Contains(changes, "volant") {
		t.Errorf("expected only the playbook's changes in the container, got:\n%s", changes)
	}
}

func TestRealToolsCIJobs(t *testing.T) {
	if !withRealTools(t) {
		return
	}
	s := newShop(t, "process", "web1")
	s.must("VOLANT_KEEP_CONNECTIONS=no")
	const run = "volant adhoc -i inventory web1 -m ping"
	s.must(run)
	lasting := s.must("volant agent keys -i inventory | grep -o 'SHA256:[^ ]*'")

	for job := range 300 {
		s.must(fmt.Sprintf("VOLANT_STATE_DIR=~/jobs/%d %s", job, run))
	}

	// Without the SSH key, a run succeeds only if the agent still knows the controller.
	key := filepath.Join(s.lab.Dir, "keys/id")
	s.must(fmt.Sprintf("mv %s %[1]s.away && %s && mv %[1]s.away %[1]s", key, run))
	keys := s.must("volant agent keys -i inventory | grep -o 'SHA256:[^ ]*'")
	if n := strings.Count(keys, "\n"); n != 256 || !strings.HasPrefix(keys, lasting) {
		t.Errorf("expected 256 keys that start with %s, got %d:\n%s", lasting, n, keys)
	}
}
