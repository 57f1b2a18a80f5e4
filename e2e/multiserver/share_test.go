package multiserver

import (
	"crypto/ed25519"
	"encoding/json"
	"fmt"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"volant/controller/link/fleet"
	"volant/controller/server/relay"
	"volant/e2e/harness"
	"volant/internal/keyfile"
	"volant/internal/testkit/testwait"
)

// TestServersShareAccess uses two servers as one, and then revokes the first one's access. Only the first ever logs in.
func TestServersShareAccess(t *testing.T) {
	t.Parallel()
	s := NewSite(t, 1, "  site: {retry: true}\n  laptops: {inventory: volant.enrolled}\n  secret: {prompts: {pause: {type: secret}}}\n")
	a := s.Add()
	s.Ends(a.Ask("site"), "changed")
	a.enrolCaller()
	s.command("volant-lab", "sshd", "--dir", s.lab, "stop")
	b := s.Add()
	b.awaitSharing()

	a.Serve("drain")
	secret, err := a.tryAsk("secret", `{"answers": {"pause": "0.0000001"}}`)
	s.must(err)
	for _, id := range []int64{secret, a.Ask("laptops")} {
		if q := s.Ends(id, "changed"); q.Server != b.id {
			t.Errorf("a drained server ran %+v", q)
		}
	}
	held, _ := a.AskHeld("site")
	s.must(b.call("/api/v2/servers/"+a.id+"/undrain", "{}", nil))
	next := a.Ask("site")
	var waiting struct {
		Waits string `json:"waiting_for"`
	}
	s.must(a.call(fmt.Sprint("/api/v2/requests/", next), "", &waiting))
	if waiting.Waits != "Another run of this job is in progress." {
		t.Errorf("the second run waits for %q", waiting.Waits)
	}
	s.must(a.call(fmt.Sprintf("/api/v2/requests/%d/cancel", held), "{}", nil))
	if q := s.Ends(held, "cancelled"); q.Retry != 0 || q.text != "Canceled by ana." {
		t.Errorf("cancelled through another server: %+v", q)
	}
	s.Ends(next, "changed")
	s.must(b.call("/servers", "", nil))

	s.setJobs(retried) // the caller knows no other address
	if !a.reaches() {
		t.Fatal("the first server does not reach the host")
	}
	b.Serve("evict", a.id)
	testwait.Until(s.t, "the server that was shut out to end", a.Server.Ended)
	testwait.Until(s.t, "the host to be notified", func() bool {
		var n int
		s.must(s.db.QueryRow("SELECT count(*) FROM audit WHERE action = 'key revoked' AND detail LIKE 'on the hosts%'").Scan(&n))
		return n > 0
	})
	if a.reaches() {
		t.Error("its key or its voucher still opens the host")
	}
	s.Ends(b.Ask("site"), "changed")
	if list := b.Serve("servers"); !regexp.MustCompile(a.id + ` +evicted`).MatchString(list) {
		t.Errorf("the list:\n%s", list)
	}
}

// TestAccessEndsWithSSH: a voucher gives access only as long as the login behind it does.
func TestAccessEndsWithSSH(t *testing.T) {
	slow(t)
	s := NewSite(t, 1, retried)
	onHost := func(command string) { s.command("volant-lab", "exec", "--dir", s.lab, "h1", command) }
	onHost("mkdir -p ~/.ssh; cp " + s.lab + "/keys/id.pub ~/.ssh/authorized_keys")
	s.Ends(s.Add().Ask("site"), "changed")
	s.command("volant-lab", "sshd", "--dir", s.lab, "stop")
	b := s.Add()
	b.awaitSharing()
	if !b.reaches() {
		t.Fatal("the voucher does not open the host")
	}
	onHost(": > ~/.ssh/authorized_keys")
	if b.reaches() {
		t.Error("the host is open although the SSH key is gone")
	}
}

func (n *Node) awaitSharing() {
	testwait.Until(n.t, "the server to have a voucher and a pin", func() bool {
		pins, _ := filepath.Glob(filepath.Join(fleet.PinsDir(n.dir), "*.json"))
		return len(pins) > 0 && len(fleet.ReadCluster(n.dir).Vouchers) > 0
	})
}

// reaches reports whether this server's files give access to the hosts.
func (n *Node) reaches() bool {
	cmd := exec.Command(program("volant"), "ask", "-i", "hosts", "kernel")
	cmd.Dir, cmd.Env = n.project, append(harness.ServerEnviron(n.home), "VOLANT_STATE_DIR="+n.dir)
	return cmd.Run() == nil
}

// enrolCaller starts an agent that calls this server, and knows only its key.
func (n *Node) enrolCaller() {
	var join relay.Join
	n.must(json.Unmarshal([]byte(n.read(n.dir, fleet.CallFile)), &join))
	key, err := keyfile.Load(filepath.Join(n.dir, "controller.key"))
	n.must(err)
	join.Token = regexp.MustCompile(`/enrol/([A-Z2-7]+)`).FindStringSubmatch(n.command("volant", "agent", "enrol", "--server-dir", n.dir))[1]
	join.Controllers = []relay.Controller{{Key: key.Public().(ed25519.PublicKey), Name: "runs"}}
	text, err := json.Marshal(join)
	n.must(err)
	home := n.t.TempDir()
	n.t.Cleanup(func() { n.command("volant-agent", "uninstall", "--home", home) })
	cmd := exec.Command(program("volant-agent"), "join", "--home", home)
	cmd.Stdin = strings.NewReader(string(text))
	if out, err := cmd.CombinedOutput(); err != nil {
		n.t.Fatalf("%s: %s", err, out)
	}
}
