package undo

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"volant/e2e/harness"
	"volant/internal/freeport"
	"volant/internal/testkit/testwait"
)

func TestLockoutOfOutboundAgent(t *testing.T) {
	g := &guarded{Lab: harness.ParallelHost(t), host: "h1", within: time.Hour}
	g.install("nftables curl")
	g.sh("nft 'add table inet t; add chain inet t out { type filter hook output priority 0; }; add rule inet t out ct state established accept'")
	address, port := strings.Fields(g.sh("getent hosts controller"))[0], freeport.Address(t).Port
	data := filepath.Dir(g.File("data/server.yml", fmt.Sprintf("listen: 127.0.0.1:0\nrelay: {listen: '%s:%d', address: 'controller:%[2]d'}\n", address, port)))
	if err := os.Chmod(data, 0o700); err != nil {
		t.Fatal(err)
	}
	server := harness.ServerCommand(data)
	server.Env = harness.ServerEnviron(g.Home)
	harness.StartServer(t, server)
	out, code := g.Run(time.Minute, "volant", "agent", "enroll", "--server-dir", data)
	g.Want(out, code, 0, "| $sudo sh")
	for line := range strings.Lines(out) {
		if strings.Contains(line, "| $sudo sh") {
			g.sh("systemctl stop ssh; " + line)
		}
	}
	g.inventory, g.Env = filepath.Join(data, "enrolled.yml"), append(g.Env, "VOLANT_STATE_DIR="+data)
	testwait.Until(t, "the host in enrolled.yml", func() bool {
		text, _ := os.ReadFile(g.inventory) // the server writes it after the enrollment
		return strings.Contains(string(text), g.host)
	})

	out, code = g.play(markTask)
	g.wantKept(out, code, 0)
	g.sh("rm /etc/marker")
	g.kill("", "true")
	g.waitAndSucceed(g.unarmed(markTask))
	g.sh("rm /etc/marker")
	g.lockOut("- command: nft add rule inet t out ct state new drop\n")
	g.wantOutput("nft list ruleset | grep -c drop; true", "0")
	g.lockOut("- lineinfile: {path: /etc/hosts, regexp: controller, line: 127.0.0.1 controller}\n")
	g.wantOutput("getent hosts controller | cut -d ' ' -f 1", address)

	// Without a guard, too, a task that tests the login has the agent connect again.
	out, code = g.Run(time.Minute, "volant", "playbook", "-i", g.inventory, g.File("reset.yml", `
- hosts: all
  gather_facts: false
  tasks:
  - wait_for_connection: {timeout: 60}
  - {command: nft add rule inet t out ct state new reject, become: true}
  - ping:
  - meta: reset_connection
  - ping:
`))
	g.Want(out, code, 4, "ok=3", "unreachable=1", "opening a new connection to the server")
}
