package agenthome

import (
	"crypto/sha256"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"volant/internal/filelock"
	"volant/internal/shellscript"
)

// host is what the script learns about a host.
type host struct{ name, machineID, arch, mount string }

// homeIn runs home_in as on h, and returns the name of the home.
func (h host) homeIn(t *testing.T, dir string) string {
	t.Helper()
	return strings.TrimPrefix(h.run(t, dir, "", `home_in "$1"`), dir+"/.local/share/")
}

// run runs a command of the script as on h, with the MAC address mac.
func (h host) run(t *testing.T, dir, mac, command string) string {
	t.Helper()
	network := t.TempDir()
	write(t, network+"/route", "Iface\tDestination\neth0\t00000000\n")
	write(t, network+"/eth0/address", mac+"\n")
	idFile := filepath.Join(t.TempDir(), "machine-id")
	write(t, idFile, h.machineID+"\n")
	mounts := filepath.Join(t.TempDir(), "mounts")
	table := "/dev/sda1 / ext4 rw 0 0\n"
	if h.mount != "" {
		table += "server:/home " + dir + " " + h.mount + " rw 0 0\n"
	}
	write(t, mounts, table)
	script := strings.NewReplacer("/etc/machine-id /var/lib/dbus/machine-id", idFile, "/proc/self/mounts", mounts).Replace(shellscript.Line(Script))
	script = strings.NewReplacer("/proc/net", network, "/sys/class/net", network).Replace(script)
	uname := fmt.Sprintf(`; uname() { case $1 in -n) echo %s;; -m) echo %s;; *) echo %[1]s %s;; esac; }; `, h.name, h.arch)
	out, err := exec.CommandContext(t.Context(), "/bin/sh", "-c", script+uname+command, "sh", dir).CombinedOutput()
	if err != nil {
		t.Fatalf("%s failed: %v: %s", command, err, out)
	}
	return strings.TrimSpace(string(out))
}

func write(t *testing.T, path, text string) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

const idA, idB = "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa", "bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb"

func TestEachHostGetsItsOwnHome(t *testing.T) {
	dir, seen := t.TempDir(), map[string]host{}
	for _, h := range []host{
		{"server", idA, "x86_64", ""},
		{"a", idA, "x86_64", "nfs4"},
		{"b", idA, "x86_64", "nfs4"},
		{"a", idB, "x86_64", "nfs4"},
		{"a", idA, "aarch64", "nfs4"},
		{"a", "", "x86_64", "nfs4"},
		{"b", "", "x86_64", "ceph"},
	} {
		got := h.homeIn(t, dir)
		if other, ok := seen[got]; ok || (got == "volant-agent") != (h.mount == "") {
			t.Errorf("%v: expected a home of its own, got %q (also of %v)", h, got, other)
		}
		seen[got] = h
	}
	if got := (host{"a", idA, "x86_64", "cifs"}).homeIn(t, dir); got != "" {
		t.Errorf("expected no home on a file system without sockets, got %q", got)
	}
}

func TestExistingHomeStaysWithItsHost(t *testing.T) {
	dir := t.TempDir()
	home := filepath.Join(dir, ".local/share/volant-agent")
	sum := sha256.Sum256([]byte("volant machine\x00" + idA))
	write(t, home+"/key", fmt.Sprintf(`{"seed":"","machine":"%x"}`, sum[:16]))
	expect := func(what string, h host, want bool) {
		t.Helper()
		if got := h.homeIn(t, dir); (got == "volant-agent") != want {
			t.Errorf("%s: got %q, expected the existing home: %v", what, got, want)
		}
	}
	owner := host{"a", idA, "x86_64", "nfs"}
	expect("its host", owner, true)
	expect("another host", host{"b", idB, "x86_64", "nfs"}, false)
	expect("a clone with its own disk", host{"b", idB, "x86_64", ""}, true)

	lock, err := os.Create(home + "/lock")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = lock.Close() })
	if err := filelock.Lock(lock); err != nil {
		t.Fatal(err)
	}
	expect("the same machine ID while it is served", host{"b", idA, "x86_64", "nfs"}, false)

	write(t, home+"/host", "other-1\n")
	expect("the file server", host{"server", idB, "x86_64", ""}, false)
	agent := exec.CommandContext(t.Context(), "/bin/sh", "-c", "read -r _", home)
	input, err := agent.StdinPipe()
	if err != nil || agent.Start() != nil {
		t.Fatalf("starting a process: %v", err)
	}
	t.Cleanup(func() { _, _ = input.Close(), agent.Wait() })
	write(t, home+"/agent.json", fmt.Sprintf("{\n  \"pid\": %d,\n", agent.Process.Pid))
	expect("a renamed host on which the agent runs", owner, true)
}

func TestRenamedHostFindsItsStoppedAgent(t *testing.T) {
	const mac, dockerMAC = "52:54:00:00:00:01", "02:42:ac:11:00:02"
	for name, c := range map[string]struct {
		oldID, newID, oldMAC, newMAC string
		found                        bool
	}{
		"renamed":         {idA, idA, mac, mac, true},
		"clone":           {idA, idA, mac, "52:54:00:00:00:02", false},
		"another machine": {idA, idB, mac, mac, false},
		"no machine ID":   {"", "", mac, mac, false},
		"no MAC address":  {idA, idA, "", "", false},
		"Docker":          {idA, idA, dockerMAC, dockerMAC, false},
	} {
		dir := t.TempDir()
		home := dir + "/.local/share/volant-agent-old-1"
		before, after := host{"old", c.oldID, "x86_64", "nfs"}, host{"new", c.newID, "x86_64", "nfs"}
		write(t, home+"/host", "old-1\n")
		write(t, home+"/fingerprint", before.run(t, dir, c.oldMAC, `identify "$1"; fingerprint || :`)+"\n")
		if got := after.run(t, dir, c.newMAC, `home_in "$1"`); (got == home) != c.found {
			t.Errorf("%s: got %s, expected the existing home: %v", name, got, c.found)
		}
	}
}
