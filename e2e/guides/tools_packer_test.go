package guides

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"volant/e2e/harness"
)

// listImage lists the files and processes of a host, except those of systemd and logins.
const listImage = `find / /home /tmp /var/tmp /dev/shm /run -xdev \( -path /proc -o -path /sys -o -path /run/systemd -o -path /run/user -o -path /var/log/journal -o -path /run/motd.dynamic -o -name 'systemd-private-*' \) -prune -o -print
ps -eo user,comm | grep -vE 'sshd|systemd|sd-pam|COMMAND| (ps|grep|sh)$'`

// imageTasks use native and Python modules as the login, as root and as another user.
const imageTasks = `- hosts: all
  become: true
  tasks:
    - copy: {dest: /etc/shop.conf, content: "workers = 2"}
    - {getent: {database: passwd}, become: false}
    - {getent: {database: passwd}, become_user: ops}
    - getent: {database: passwd}
`

// wipeTemporary is how many image playbooks end. Tasks follow, which need the directories again.
// It spares the files of ansible-core and Packer, which fail without them.
const wipeTemporary = `    - shell: rm -rf /tmp/[!ap]* /var/tmp/* /root/.cache /home/*/.cache
    - {copy: {dest: /home/ops/note, content: "{{ 'x' * 100000 }}"}, become_user: ops}
    - {command: id, become: false}
`

// imageLab returns a shell with Packer and n systemd hosts.
func imageLab(t *testing.T, n int) *shell {
	t.Helper()
	s := newShell(t, harness.NewLab(t, "systemd", fmt.Sprint(n)))
	s.activate("2.19")
	s.must("CHECKPOINT_DISABLE=1 ANSIBLE_HOST_KEY_CHECKING=0 ANSIBLE_PYTHON_INTERPRETER=auto_silent; cp " + s.lab.Dir + "/keys/id build-key")
	return s
}

func (s *shell) addressOf(host string) string {
	s.t.Helper()
	out, code := s.lab.Exec(host, "hostname -I")
	s.lab.Want(out, code, 0)
	return strings.TrimSpace(out)
}

func (s *shell) listImage(host string) []string {
	s.t.Helper()
	out, _ := s.lab.Exec(host, listImage) // grep may find nothing
	if !strings.Contains(out, "/etc/passwd\n") {
		s.t.Fatalf("expected the files of %s, got:\n%s", host, harness.Tail(out))
	}
	return slices.Compact(slices.Sorted(strings.SplitSeq(out, "\n")))
}

// build runs Packer with these provisioners, and returns what is new on the host.
func (s *shell) build(host, provisioners string, wantCode int, wantText string) []string {
	s.t.Helper()
	s.write("image.pkr.hcl", fmt.Sprintf(`source "null" "image" {
  ssh_host             = %q
  ssh_username         = "deploy"
  ssh_private_key_file = "build-key"
}
build {
  sources = ["source.null.image"]
%s
}
`, s.addressOf(host), provisioners))

	before := s.listImage(host)
	out, code := s.run("packer build -color=false image.pkr.hcl")
	if code != wantCode || !strings.Contains(out, wantText) {
		s.t.Errorf("expected exit code %d and %q, got %d:\n%s", wantCode, wantText, code, harness.Tail(out))
	}
	return without(s.listImage(host), before)
}

func without(list, others []string) []string {
	others = slices.Sorted(slices.Values(others))
	return slices.DeleteFunc(list, func(item string) bool {
		_, found := slices.BinarySearch(others, item)
		return found
	})
}

func TestRealToolsPackerGuide(t *testing.T) {
	if !withRealTools(t) {
		return
	}
	s := imageLab(t, 1)
	s.alias("192.0.2.10", s.addressOf("h1"))
	before := s.listImage("h1")
	s.open("tools.md").only("Packer").rest()
	added := without(s.listImage("h1"), before)
	if !slices.Equal(added, []string{"/home/deploy/greeting"}) {
		t.Errorf("expected only the playbook's file, got %q", added)
	}
}

// TestRealToolsPacker builds h1 with ansible-core. However a playbook ends, Volant must add nothing
// to h2 that h1 lacks.
func TestRealToolsPacker(t *testing.T) {
	if !withRealTools(t) {
		return
	}
	const oldRSA = `extra_arguments = ["--scp-extra-args=-O", "--ssh-common-args=-o HostKeyAlgorithms=+ssh-rsa -o PubkeyAcceptedKeyTypes=+ssh-rsa"]`
	for name, options := range map[string]string{"direct": "use_proxy = false", "proxy": oldRSA} {
		t.Run(name, func(t *testing.T) {
			s := imageLab(t, 2)
			s.must("volant shims ~/volant-bin; ANSIBLE_PIPELINING=1 ANSIBLE_SSH_TRANSFER_METHOD=piped ANSIBLE_SHELL_ALLOW_WORLD_READABLE_TEMP=1")
			provisioner := func(command string) string {
				return fmt.Sprintf("provisioner \"ansible\" {\nplaybook_file = \"site.yml\"\nuser = \"deploy\"\ncommand = %q\n%s\n}", command, options)
			}

			s.write("site.yml", imageTasks+wipeTemporary)
			s.build("h1", provisioner("ansible-playbook"), 0, "unreachable=0    failed=0")
			reference := s.listImage("h1")

			for _, c := range []struct {
				name, tasks string
				code        int
				recap       string
			}{
				{"a failure", "    - command: /bin/false\n", 1, "unreachable=0    failed=1"},
				{"cleaning up", wipeTemporary, 0, "unreachable=0    failed=0"},
				{"a reboot", "    - reboot: {reboot_timeout: 120}\n    - command: id\n", 0, "unreachable=0    failed=0"},
				{"removing the key", "    - file: {path: /home/deploy/.ssh, state: absent}\n    - command: id\n", 0, "unreachable=0    failed=0"},
				{"removing the user", "    - user: {name: deploy, state: absent, remove: true, force: true}\n", 0, "unreachable=0    failed=0"},
			} {
				t.Log("the playbook ends with", c.name)
				s.write("site.yml", imageTasks+c.tasks)
				s.asRoot("h2", "cp -an /home/deploy/.ssh /root/saved || true; cp -aT /root/saved /home/deploy/.ssh")
				added := s.build("h2", provisioner("/home/ana/volant-bin/ansible-playbook"), c.code, c.recap)
				if left := without(added, reference); len(left) > 0 {
					t.Errorf("after %s, only Volant has left %q", c.name, left)
				}
			}
		})
	}
}

// TestRealToolsPackerInside runs Volant inside the image, where its own key and records would stay.
func TestRealToolsPackerInside(t *testing.T) {
	if !withRealTools(t) {
		return
	}
	s := imageLab(t, 1)
	s.must(fmt.Sprintf("cp %s/volant .", s.lab.Bin))
	s.build("h1", `provisioner "file" {
  source      = "volant"
  destination = "/tmp/volant"
}
provisioner "shell" {
  inline = ["sudo install /tmp/volant /usr/local/bin", "sudo volant shims /usr/local/bin", "rm /tmp/volant"]
}`, 0, "ansible-playbook")

	// The host has no ansible-core, so only native modules run.
	native := strings.ReplaceAll(imageTasks, "getent: {database: passwd}", "command: id")
	s.write("site.yml", native+wipeTemporary)
	s.write("play.sh", "#!/bin/sh\nansible-playbook -i localhost, -c local /dev/stdin <<'END'\n"+native+"END\n")
	for _, provisioner := range []string{
		"provisioner \"ansible-local\" {\nplaybook_file = \"site.yml\"\nclean_staging_directory = true\n}",
		"provisioner \"shell\" {\nscript = \"play.sh\"\n}",
	} {
		added := s.build("h1", provisioner, 0, "unreachable=0    failed=0")
		if left := without(added, []string{"/etc/shop.conf", "/home/ops/note", "/tmp/packer-provisioner-ansible-local"}); len(left) > 0 {
			t.Errorf("%s has left %q", provisioner, left)
		}
	}
}

// TestRealToolsPackerHardened builds on noexec mounts, where other runs install a copy as root.
func TestRealToolsPackerHardened(t *testing.T) {
	if !withRealTools(t) {
		return
	}
	s := imageLab(t, 1)
	s.must("volant shims ~/volant-bin; PATH=~/volant-bin:$PATH ANSIBLE_PIPELINING=1")
	s.write("site.yml", imageTasks+"    - {command: id, become_user: nobody}\n")
	const provisioner = "provisioner \"ansible\" {\nplaybook_file = \"site.yml\"\nuser = \"deploy\"\nuse_proxy = false\n}"

	for _, dirs := range []string{"/var/tmp /tmp /dev/shm", "/home"} {
		s.asRoot("h1", "set -e; for d in "+dirs+"; do mountpoint -q $d || mount --bind $d $d; mount -o remount,bind,noexec $d; done")
		for _, added := range s.build("h1", provisioner, 0, "unreachable=0    failed=0") {
			if added != "/etc/shop.conf" && !strings.Contains(added, "/.ansible") {
				t.Errorf("with noexec on %s, the build has left %s", dirs, added)
			}
		}
	}
}
