package link

import (
	"context"
	"errors"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"volant/bootstrap"
	"volant/bootstrap/enrol"
	"volant/controller/link/fleet"
	"volant/e2e/harness"
	"volant/internal/testkit/testwait"
	"volant/stage"
	"volant/wire"
)

// linkThroughRelay returns a link that uses UDP, which the relay can cut.
func linkThroughRelay(t *testing.T, change ...func(*fleet.Config)) (fleet.Link, *sshProcess, *relay) {
	t.Helper()
	s := &sshProcess{p: startProcess(t)}
	if _, err := s.EnsureAgent(t.Context(), nil, bootstrap.Enrolment{Controller: make([]byte, 32)}); err != nil {
		t.Fatal(err)
	}
	rel := newRelay(t, &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1), Port: s.p.last().Port})
	s.address = rel.addr()

	var linked atomic.Bool
	noBridgeAtFirst := func(c *fleet.Config) { // on a busy machine, it could be faster than UDP
		login := c.Dial
		c.Dial = func(ctx context.Context, o bootstrap.Options) (bootstrap.Session, error) {
			if linked.Load() {
				return login(ctx, o)
			}
			return withoutBridge{s}, nil
		}
	}
	l := linkOf(t, s.fleet(t, append(change, noBridgeAtFirst)...), target("h"))
	run(t, l, task("echo"))
	linked.Store(true)
	return l, s, rel
}

type withoutBridge struct{ *sshProcess }

func (withoutBridge) Bridge(ctx context.Context, _ string) (io.ReadWriteCloser, error) {
	<-ctx.Done()
	return nil, ctx.Err()
}

func TestRunGoesOnThroughSSHWhenUDPIsCut(t *testing.T) {
	t.Parallel()
	for direction, block := range map[string]func(*relay) *atomic.Bool{
		"both ways":      func(r *relay) *atomic.Bool { return &r.cut },
		"to the agent":   func(r *relay) *atomic.Bool { return &r.deaf },
		"from the agent": func(r *relay) *atomic.Bool { return &r.mute },
	} {
		for _, when := range []string{"between tasks", "during a task"} {
			t.Run(direction+", "+when, func(t *testing.T) {
				t.Parallel()
				l, _, rel := linkThroughRelay(t, func(c *fleet.Config) {
					c.Silence = time.Hour
					c.Warn = func(text string) { t.Errorf("warned of %q", text) }
				})
				agent, runs := l.Info().PID, filepath.Join(t.TempDir(), "runs")

				begin := time.Now()
				if when == "between tasks" {
					block(rel).Store(true)
				} else {
					run(t, l, onceAsleep(task("sleep", "ms", int64(1000)), func() { block(rel).Store(true) }))
				}
				run(t, l, task("append", "path", runs))
				took := time.Since(begin)

				t.Logf("resumed after %v", took)
				if took > harness.LatencyLimit(3*time.Second) {
					t.Errorf("expected the run to go on within three seconds, got %v", took)
				}
				if text, err := os.ReadFile(runs); string(text) != "ran\n" || l.Info().PID != agent {
					t.Errorf("expected one execution by agent %d, got %q, %v from %d", agent, text, err, l.Info().PID)
				}
			})
		}
	}
}

func TestErrorNamesThePartThatFailed(t *testing.T) {
	t.Parallel()
	refused := &bootstrap.Error{Kind: bootstrap.KindConnect, Msg: bootstrap.ViaSSH + "Connection closed"}
	for want, login := range map[string]func() (bootstrap.Session, error){
		bootstrap.ViaSSH: func() (bootstrap.Session, error) { return nil, refused },
		"The host was reached, but its agent failed: it does not respond": func() (bootstrap.Session, error) {
			return silentAgent{}, nil
		},
	} {
		t.Run(want, func(t *testing.T) {
			t.Parallel()
			f := newFleet(t, sshTo{}, func(c *fleet.Config) {
				c.Dial = func(context.Context, bootstrap.Options) (bootstrap.Session, error) { return login() }
			})
			if _, err := f.Link(t.Context(), target("h")); err == nil || !strings.HasPrefix(err.Error(), want) {
				t.Errorf("expected an error that begins with %q, got %v", want, err)
			}
		})
	}
}

// silentAgent is a login to an agent without a port, which reads everything and answers nothing.
type silentAgent struct{ *sshProcess }

func (silentAgent) EnsureAgent(context.Context, bootstrap.Binaries, bootstrap.Enrolment) (bootstrap.AgentInfo, error) {
	return bootstrap.AgentInfo{Reply: enrol.Reply{Agent: make([]byte, 32), Protocol: wire.Version}}, nil
}

func (silentAgent) Bridge(context.Context, string) (io.ReadWriteCloser, error) {
	ours, theirs := net.Pipe()
	go func() { _, _ = io.Copy(io.Discard, theirs) }() // ends when ours is closed
	return ours, nil
}

func stop(t *testing.T, pid int) {
	t.Helper()
	if err := syscall.Kill(pid, syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
}

func TestStoppedAgentIsReplaced(t *testing.T) {
	t.Parallel()
	s := &sshProcess{p: startProcess(t)}
	old := s.p.enrol(make([]byte, 32)).PID
	stop(t, old)

	l := linkOf(t, s.fleet(t), target("h"))
	run(t, l, task("echo"))
	if int(l.Info().PID) == old {
		t.Error("expected another agent")
	}
	testwait.Until(t, "the stopped agent to end", func() bool {
		return stage.Zombie(old) || errors.Is(syscall.Kill(old, 0), syscall.ESRCH)
	})
}

func TestStoppedAgentKeepsTheTaskOfAnotherController(t *testing.T) {
	t.Parallel()
	s := &sshProcess{p: startProcess(t)}
	first := linkOf(t, s.fleet(t, func(c *fleet.Config) { c.Silence = time.Hour }), target("h"))
	agent := first.Info().PID

	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	asleep, ended := make(chan struct{}), make(chan error, 1)
	go func() { // ends with ctx
		_, err := first.Run(ctx, onceAsleep(task("sleep", "ms", int64(3600000)), func() { close(asleep) }))
		ended <- err
	}()
	<-asleep
	stop(t, int(agent))

	second := linkOf(t, s.fleet(t), target("h"))
	run(t, second, task("echo"))
	if second.Info().PID != agent {
		t.Error("expected the same agent")
	}
	cancel()
	if err := <-ended; !errors.Is(err, context.Canceled) {
		t.Errorf("expected the first task to run until it was canceled, got %v", err)
	}
}
