package jobruns_test

import (
	"fmt"
	"net/url"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"strconv"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"volant/controller/link/fleet"
	"volant/e2e/harness"
	"volant/internal/testkit/testwait"
)

// TestReloadChangesUser gives a project another user while it has a run. The server has the
// capabilities of the packaged service.
func TestReloadChangesUser(t *testing.T) {
	harness.ReleaseTier(t)
	if !inPrivateEtc(t) {
		return
	}
	f := bareFixture(t)
	shareProgram(t)
	name := func(letter string) string { return fmt.Sprint("volant-", letter, os.Getpid()) }
	home, _, newHome := addUser(t, name("s")), addUser(t, name("a")), addUser(t, name("b"))
	project := filepath.Join(filepath.Dir(home), "project")
	writeTree(t, project, map[string]string{
		"volant.yml": "defaults: {inventory: hosts, parallel: true}\njobs: {slow: {playbook: slow.yml}, who: {playbook: who.yml}}\n",
		"hosts":      playbooks["hosts"],
		"slow.yml":   playbooks["slow.yml"],
		"who.yml":    "- {hosts: all, gather_facts: false, tasks: [{debug: {msg: \"I am {{ lookup('pipe', 'id -un') }}\"}}]}\n",
	})
	configure := func(user string) {
		writeTree(t, home, map[string]string{"server.yml": fmt.Sprintf(
			"listen: 127.0.0.1:0\nrelay: {listen: '127.0.0.1:0', address: '127.0.0.1:1'}\nprojects: {infra: {path: %s, user: %s}}\n", project, user)})
	}
	configure(name("a"))
	if out, err := exec.Command("chmod", "-R", "a+rX", project, filepath.Join(home, "server.yml")).CombinedOutput(); err != nil {
		t.Fatalf("chmod: %v\n%s", err, out)
	}
	account, err := user.Lookup(name("s"))
	if err != nil {
		t.Fatal(err)
	}
	uid, _ := strconv.ParseUint(account.Uid, 10, 32) // they are numbers on Linux
	gid, _ := strconv.ParseUint(account.Gid, 10, 32)
	cmd := harness.ServerCommand(home)
	cmd.Dir, cmd.Env = home, harness.ServerEnviron(home)
	cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: uint32(uid), Gid: uint32(gid)}, AmbientCaps: []uintptr{unix.CAP_SETUID, unix.CAP_SETGID}}
	server := harness.StartServer(t, cmd)
	f.address = server.URL
	f.join("ana", server.FirstLink())
	slow, _ := f.post("ana", "/jobs/infra/slow", url.Values{"what": {"run"}})
	f.during(slow, "Take a while")

	configure(name("b"))
	f.says("/access/log", "changed: projects")
	at, _ := f.post("ana", "/jobs/infra/who", url.Values{"what": {"run"}})
	f.says("/runs/"+f.until(at, "1 host ok")+"/text", "I am "+name("b"))
	if _, err := os.Stat(filepath.Join(newHome, ".local/state/volant", fleet.RelaySocket)); err != nil {
		t.Errorf("expected a socket of the relay for the new user: %v", err)
	}
	f.post("ana", slow+"/cancel", nil)
	f.until(slow, ">Canceled<")
	testwait.Until(t, "the processes of the runs to end", func() bool { return exec.Command("pgrep", "-u", name("a")+","+name("b")).Run() != nil })
}
