package link

import (
	"bytes"
	"crypto/ed25519"
	"encoding/json"
	"errors"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"sync"
	"testing"

	"volant/bootstrap/enrol"
	"volant/cmd/agentmain"
	"volant/controller/link/fleet"
	"volant/hostagent/subtask"
	"volant/internal/testkit/leaktest"
)

// asAgent, when set, makes the test binary the agent binary, with scripted
// modules.
const asAgent = "VOLANT_TEST_CHILD"

func TestMain(m *testing.M) {
	if os.Getenv(asAgent) != "" {
		agentmain.Main(os.Args[1:], agentmain.Options{Runner: func() subtask.Runner { return new(scripted) }})
		os.Exit(0)
	}
	leaktest.Main(m)
}

// process is an agent in a process of its own.
type process struct {
	t    *testing.T
	home string
	mu   sync.Mutex // guards rep
	rep  enrol.Reply
}

// last is what the last enrolment answered.
func (p *process) last() enrol.Reply {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.rep
}

func (p *process) command(args ...string) *exec.Cmd {
	cmd := exec.Command(os.Args[0], append(args, "--home", p.home)...)
	cmd.Env = append(os.Environ(), asAgent+"=1", "SSH_CONNECTION=127.0.0.1 1 127.0.0.1 22")
	return cmd
}

// enrol does what the bootstrap does over SSH.
func (p *process) enrol(key ed25519.PublicKey) enrol.Reply {
	p.t.Helper()
	req, err := json.Marshal(enrol.Request{Controller: key, Name: "test"})
	if err != nil {
		p.t.Fatal(err)
	}
	cmd := p.command("enrol")
	cmd.Stdin = bytes.NewReader(append(req, '\n'))
	out, err := cmd.Output()
	if err != nil {
		p.t.Error(err)
	}
	rep, err := enrol.ParseReply(string(out))
	if err != nil || rep.Error != "" {
		p.t.Error(err, rep.Error, string(p.log()))
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.rep = rep
	return rep
}

func (p *process) log() []byte {
	b, _ := os.ReadFile(filepath.Join(p.home, "log"))
	return b
}

func startProcess(t *testing.T) *process {
	p := &process{t: t, home: filepath.Join(t.TempDir(), "home")}
	t.Cleanup(func() {
		if out, err := p.command("uninstall").CombinedOutput(); err != nil {
			t.Errorf("uninstall: %v %s", err, out)
		}
		if _, err := os.Stat(p.home); !errors.Is(err, os.ErrNotExist) {
			t.Error("uninstall left the home behind")
		}
	})
	return p
}

// linkTo returns a fleet that enrolls with p in place of SSH.
func (p *process) linkTo(change ...func(*fleet.Config)) (fleet.Link, *int) {
	calls := 0
	var pub ed25519.PublicKey
	ssh := sshTo{calls: &calls, agent: func() (ed25519.PublicKey, string) {
		r := p.enrol(pub)
		return r.Agent, net.JoinHostPort(r.Address, strconv.Itoa(r.Port))
	}}
	f := newFleet(p.t, ssh, append([]func(*fleet.Config){quick, func(c *fleet.Config) { pub = c.Key.Public().(ed25519.PublicKey) }}, change...)...)
	return link(p.t, f), &calls
}
