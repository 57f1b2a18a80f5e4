package relaying_test

import (
	"bytes"
	"crypto/ed25519"
	"encoding/json"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/storage/store"
	"volant/e2e/harness"
	"volant/hostagent/home"
	"volant/internal/testkit/testwait"
	"volant/wire/outbound"
	"volant/wire/session"
)

func TestMain(m *testing.M) { harness.Main(m) }

// joining is a process of `volant-agent join`.
type joining struct {
	t   *testing.T
	cmd *exec.Cmd
	log string
}

// join starts the real program, and uninstalls its agent with the test.
func join(t *testing.T, h home.Home, address string, relay ed25519.PublicKey, args ...string) *joining {
	t.Helper()
	bin, err := harness.Binaries()
	if err != nil {
		t.Fatal(err)
	}
	call, err := json.Marshal(home.Call{Addresses: []string{address}, Relay: relay, Controllers: []home.Called{{Key: identity(t).Public()}}})
	if err != nil {
		t.Fatal(err)
	}
	log, err := os.Create(filepath.Join(t.TempDir(), "log"))
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close() //nolint:errcheck // the process has its own descriptor
	agent := filepath.Join(bin, "volant-agent")
	cmd := exec.CommandContext(t.Context(), agent, append([]string{"join", "--home", string(h)}, args...)...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = bytes.NewReader(call), log, log
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if out, err := exec.Command(agent, "uninstall", "--home", string(h)).CombinedOutput(); err != nil {
			t.Errorf("expected the agent to be uninstalled, got %v: %s", err, out)
		}
	})
	return &joining{t, cmd, log.Name()}
}

func (j *joining) output() string {
	text, _ := os.ReadFile(j.log) // the caller misses its text
	return string(text)
}

func (j *joining) prints(text string) {
	j.t.Helper()
	if !testwait.Poll(2*time.Minute, func() bool { return strings.Contains(j.output(), text) }) {
		j.t.Fatalf("expected %q, got:\n%s", text, j.output())
	}
}

func (j *joining) exits(code int, text string) {
	j.t.Helper()
	j.prints(text)
	_ = j.cmd.Wait()
	if j.cmd.ProcessState.ExitCode() != code {
		j.t.Errorf("expected exit code %d, got %s:\n%s", code, j.cmd.ProcessState, j.output())
	}
}

// enroll stores a host as if its link had named the jobs.
func (s *site) enroll(name string, key ed25519.PublicKey, jobs ...string) {
	s.t.Helper()
	link := &model.Enrollment{Hosts: 1, Expires: time.Now().Add(time.Hour)}
	if _, err := s.Hosts.Enroll(s.t.Context(), link); err != nil {
		s.t.Fatal(err)
	}
	host := model.EnrolledHost{Name: name, Agent: key, Link: link.ID, Jobs: jobs, Seen: time.Now()}
	if err := s.Hosts.DB.Update(s.t.Context(), func(tx *store.Tx) error { return tx.AddEnrolledHost(s.t.Context(), host) }); err != nil {
		s.t.Fatal(err)
	}
}

// join starts `volant-agent join --wait` on a new host named web.
func (s *site) join(jobs []string, args ...string) *joining {
	s.t.Helper()
	h := home.Home(s.t.TempDir())
	key, err := h.LoadKey(home.MachineHash())
	if err != nil {
		s.t.Fatal(err)
	}
	s.enroll("web", key.Public().(ed25519.PublicKey), jobs...)
	return join(s.t, h, s.address, s.id.Public(), append(args, "--wait")...)
}

// set stores the state of a host in the job infra/site, as the reconciler does.
func (s *site) set(host string, state model.ConvergenceState, why string) {
	s.t.Helper()
	ctx := s.t.Context()
	c := model.Convergence{Project: "infra", Job: "site", Host: host, State: state, Why: why, Run: "run-7", Arrived: time.Now()}
	err := s.Hosts.DB.Update(ctx, func(tx *store.Tx) error {
		before, err := tx.Convergences(ctx, c.Project, c.Job, host)
		if err != nil {
			return err
		}
		if len(before) > 0 {
			c.Version = before[0].Version
		}
		return tx.SaveConvergence(ctx, c)
	})
	if err != nil {
		s.t.Fatal(err)
	}
}

var siteJob = []string{"infra/site"}

func TestWaitSurvivesARestartOfTheRelay(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	j := s.join(siteJob)
	j.prints("Waiting for infra/site. The job has not seen the host yet.")
	s.set("web", model.ConvergenceRunning, "It waits for request 7.")
	j.prints("Queued infra/site. It waits for request 7.")
	s.set("web", model.ConvergenceRunning, "")
	j.prints("Running infra/site.")
	s.stop()
	j.prints("Waiting for the server. The connection was lost.")
	s.set("web", model.ConvergenceDone, "")
	s.start(s.Hosts, s.address)
	j.exits(0, "This host is configured by infra/site.")
}

func TestWaitReportsAFailedRunWithoutItsOutput(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	j := s.join(siteJob)
	s.set("web", model.ConvergenceFailed, "task output")
	j.exits(2, "the job infra/site has failed on this host in run run-7")
	if strings.Contains(j.output(), "task output") {
		t.Errorf("expected no output of a task, got:\n%s", j.output())
	}
}

func TestWaitEndsWithTheReasonAfterItsTimeout(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	j := s.join(siteJob, "--timeout", "10s")
	s.set("web", model.ConvergencePending, "The job is paused.")
	j.exits(124, "not configured after 10s, and the agent keeps running. Waiting for infra/site. The job is paused.")
}

func TestWaitFailsWithoutAJob(t *testing.T) {
	t.Parallel()
	newSite(t).join(nil).exits(1, "the enrollment link of this host names no job")
}

// More hosts wait than get a query each.
func TestWaitingHostsLearnTheirOwnStates(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	homes := map[string]home.Home{}
	for i := range 30 {
		name, id, h := fmt.Sprint("web-", i), identity(t), home.Home(t.TempDir())
		s.enroll(name, id.Public(), siteJob...)
		if err := home.WaitFile.Save(h, s.id.Public(), time.Hour); err != nil {
			t.Fatal(err)
		}
		homes[name] = s.callerIn(h, id, name, s.call(""))
	}
	for _, round := range []string{"first ", "second "} {
		for name := range homes {
			s.set(name, model.ConvergencePending, round+name)
		}
		for name, h := range homes {
			testwait.Until(t, "the state of "+name, func() bool { return home.ProgressFile.Load(h, s.id.Public()).Why == round+name })
		}
	}
}

// A temporary refusal ends neither join nor the proof.
func TestProofIsSentUntilTheHostIsEnrolled(t *testing.T) {
	t.Parallel()
	udp, err := net.ListenUDP("udp4", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	id := identity(t)
	endpoint := session.NewEndpoint(udp, id)
	t.Cleanup(func() { _ = endpoint.Close() })
	listener, err := endpoint.Listen(func(ed25519.PublicKey) error { return nil })
	if err != nil {
		t.Fatal(err)
	}
	answer := func(w outbound.Welcome) (conn session.Conn, hello outbound.Hello) {
		conn, err := listener.Accept(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		stream, err := conn.AcceptStream(t.Context())
		if err != nil || outbound.Read(stream, &hello) != nil || outbound.Write(stream, w) != nil {
			t.Fatalf("expected a hello, got %v", err)
		}
		return conn, hello
	}
	h, file, proof := home.Home(t.TempDir()), filepath.Join(t.TempDir(), "proof"), strings.Repeat("signed-doc\n", 1100)
	if err := os.WriteFile(file, []byte(proof), 0o600); err != nil {
		t.Fatal(err)
	}
	j := join(t, h, udp.LocalAddr().String(), id.Public(), "--wait", "--proof", file)
	answer(outbound.Welcome{Refused: "busy", Temporary: true})
	conn, first := answer(outbound.Welcome{Name: "web", Wait: true})
	progress, err := conn.AcceptStream(t.Context())
	if err == nil {
		err = outbound.Write(progress, outbound.Progress{State: outbound.Impossible, Why: "its link names no job"})
	}
	if err != nil {
		t.Fatal(err)
	}
	j.exits(1, "its link names no job")
	_ = conn.Close(session.CodeReconnect, "")
	if _, second := answer(outbound.Welcome{Name: "web"}); first.Proof != proof || second.Proof != "" || second.Wait {
		t.Errorf("expected the proof and the wait only until the host is enrolled, got %d bytes and then %+v", len(first.Proof), second)
	}
	if files, _ := exec.Command("grep", "-rl", "signed-doc", string(h)).Output(); len(files) > 0 {
		t.Errorf("expected the proof in no file, got %s", files)
	}
}
