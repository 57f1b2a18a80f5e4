package extensions

import (
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"volant/e2e/harness"
	"volant/internal/testkit/testwait"
)

// startHosts starts systemd hosts with rsync, iptables and patch, and writes the project's
// inventory.
func startHosts(l *harness.Lab, count string) *harness.Lab {
	l.T.Helper()
	hosts := harness.NewLab(l.T, "systemd", count)
	static, err := os.ReadFile(hosts.Inventory())
	if err != nil {
		l.T.Fatal(err)
	}

	inventory := "[lab]\n"
	for _, host := range regexp.MustCompile(`(\S+) ansible_host=\S+`).FindAllStringSubmatch(string(static), -1) {
		inventory += host[0] + "\n"
		runShell(l, onHost(hosts, host[1], "cd $(mktemp -d) && tar -x && dpkg -i *.deb")+" <"+installed("host-packages.tar"))
	}
	l.File("hosts", inventory+"[lab:vars]\nansible_user=deploy\nansible_python_interpreter=/usr/bin/python3\nansible_ssh_private_key_file="+l.Home+"/key\n")
	key := regexp.MustCompile(`ansible_ssh_private_key_file=(.*)`).FindSubmatch(static)[1]
	runShell(l, fmt.Sprintf("cp %s key", key))

	l.Env = append(l.Env, "ANSIBLE_REMOTE_TMP=~/.ansible/tmp", "ANSIBLE_SSH_ARGS=-F none -o UserKnownHostsFile=/dev/null -o LogLevel=ERROR", "ANSIBLE_PIPELINING=true")
	return hosts
}

// onHost returns the shell command that runs a script on a lab host.
func onHost(hosts *harness.Lab, host, script string) string {
	return fmt.Sprintf("%s/volant-lab exec --dir %s %s '%s'", hosts.Bin, hosts.Dir, host, script)
}

func (s *actionSuite) synchronize(t *testing.T) {
	s.compare(t, actionCase{
		project: "sync",
		prepare: func(l *harness.Lab) {
			hosts := startHosts(l, "2")
			l.File("host_vars/h2.yml", "{ansible_port: 2222, ansible_ssh_private_key_file: "+l.Home+"/other_key}\n")
			runShell(l, strings.Join([]string{
				"ssh-keygen -q -t ed25519 -N '' -f other_key",
				onHost(hosts, "h2", "cat >~deploy/.ssh/authorized_keys && echo Port 2222 >>/etc/ssh/sshd_config && systemctl restart ssh") + " <other_key.pub",
				onHost(hosts, "h1", "cat >~deploy/other_key && chown deploy ~deploy/other_key && chmod 600 ~deploy/other_key") + " <other_key",
			}, "\n"))
		},
		script: "ansible-playbook -v -i hosts hosts.yml; cat environment; find pulled-* -type f | sort",
		want: []string{
			"/home/deploy/www/index.html deploy", "/home/deploy/from-h1/index.html deploy", "/home/deploy/copy/index.html deploy",
			"/srv/site/decoy.html root", "/tmp/site/decoy.html daemon", "Port=2222", "\nrelease two\n", "pulled-h2/css/main.css",
		},
	})
}

func (s *actionSuite) disposableHost(t *testing.T) {
	s.compare(t, actionCase{
		project: "host",
		prepare: func(l *harness.Lab) { startHosts(l, "1") },
		script:  "ansible-playbook -v -i hosts site.yml",
		want:    []string{`"stdout": "after"`, `"applied": true`, "--dport 23", "MODE=poweroff"},
	})
}

// containers runs synchronize with podman, with buildah, and with Docker's client, whose server is
// the API of podman.
func (s *actionSuite) containers(t *testing.T) {
	store := communityProject(t)
	env := containerStore(store)
	hosts := startHosts(store, "1")
	runShell(store, onHost(hosts, "h1", "tar -C / --exclude=usr/share -c bin etc lib lib64 sbin usr --no-recursion root srv tmp var var/tmp")+" | podman import -q - localhost/host")

	service := exec.CommandContext(t.Context(), "podman", "system", "service", "--time=0", "unix://"+store.Home+"/docker.sock")
	service.Env = store.Env
	if err := service.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = service.Wait() }) // the end of the test has killed it
	testwait.Until(t, "podman to listen", func() bool { return harness.Exists(store.Home + "/docker.sock") })

	s.compare(t, actionCase{
		project: "sync",
		prepare: func(l *harness.Lab) {
			l.Env = append(l.Env, env...)
			l.T.Cleanup(func() { runShell(l, "buildah rm --all; podman rm --all --force --time 0") })
			runShell(l, `buildah from --pull=never --name by_buildah --network host --ulimit nofile=4096 --ulimit nproc=4096 localhost/host
				for name in by_podman by_docker; do podman run --detach --pull=never --name $name --network host localhost/host sleep infinity; done`)
		},
		script: "ansible-playbook -v -i containers.ini containers.yml; podman exec by_docker cat /srv/copied; find pulled-* -type f | sort",
		want: []string{
			"podman exec -i", "docker exec -u daemon -i", "buildah run --", "/tmp/site/decoy.html daemon", "+copied",
			"pulled-by_buildah/index.html", "pulled-by_docker/index.html", "pulled-by_podman/index.html",
		},
	})
}

// containerStore gives podman and buildah a store in the project, and points Docker's client at a
// socket there. It returns the variables that do so.
func containerStore(l *harness.Lab) []string {
	storage := fmt.Sprintf(`[storage]
driver = "overlay"
graphroot = "%[1]s/root"
runroot = "%[1]s/run"
options.overlay.skip_mount_home = "true"
`, l.Home)
	// crun does not support machines with both versions of cgroups, and the default limits may
	// exceed those of the test.
	engine := fmt.Sprintf(`containers.default_ulimits = ["nofile=4096:4096", "nproc=4096:4096"]
network.network_config_dir = "%[1]s/net"
[engine]
runtime = "runc"
cgroup_manager = "cgroupfs"
events_logger = "file"
exit_command_delay = 10
tmp_dir = "%[1]s/tmp"
`, l.Home)

	env := []string{
		"CONTAINERS_STORAGE_CONF=" + l.File("storage.conf", storage), "CONTAINERS_CONF=" + l.File("containers.conf", engine),
		"BUILDAH_RUNTIME=runc", "DOCKER_HOST=unix://" + l.Home + "/docker.sock",
	}
	l.Env = append(l.Env, append(env, "PATH=/usr/bin:/bin:/usr/sbin")...)
	return env
}
