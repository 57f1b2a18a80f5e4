package fleet

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"time"
	"unicode"

	"volant/bootstrap"
	"volant/bootstrap/enrol"
	"volant/internal/py/shlex"
	"volant/internal/py/value"
	"volant/wire"
	"volant/wire/session"
)

const (
	// confirmWithin is shorter than the time after which a host ends a trial by itself.
	confirmWithin = 45 * time.Second
	// forgetTrialAfter frees the place of a trial that no caller of Link is left to finish.
	forgetTrialAfter = 3 * time.Minute
	// maxCause bounds the host's output in an error, in characters.
	maxCause = 300
)

// trial is a new agent that serves until it is confirmed or reverted; see enrol.Reply.Trial.
type trial struct {
	reply   enrol.Reply
	upgrade *Upgrade // nil if another controller began it
	forget  *time.Timer

	finished sync.Once
	err      error // of the link afterward
}

// admission holds the upgrade that an enrollment has begun, if any.
type admission struct{ upgrade *Upgrade }

// prepareUpgrade makes e wait for its turn before it replaces an agent. An agent that the run has
// already used stays.
func (d *dialer) prepareUpgrade(e *bootstrap.Enrolment) *admission {
	a := new(admission)
	e.MayReplace = func(ctx context.Context) bool {
		if d.trial.Load() == nil && d.lastMet.Load() == nil {
			a.upgrade = d.f.upgrades.Begin(ctx, d.target.Name)
		}
		return a.upgrade != nil
	}
	return a
}

// noteUpgrade takes the result of an enrollment, and leaves a trial for Link to finish.
func (d *dialer) noteUpgrade(a *admission, info bootstrap.AgentInfo, err error) {
	if info.NeedsRoot {
		d.obstacle.Store(new("only root can replace its program, and the play does not become root"))
	}
	switch {
	case info.UpgradeError != nil:
		a.upgrade.End(info.UpgradeError)
	case err != nil || info.Trial == "":
		a.upgrade.Skip()
	case !d.trial.CompareAndSwap(nil, newTrial(info.Reply, a.upgrade)):
		a.upgrade.Skip()
	}
}

func newTrial(reply enrol.Reply, u *Upgrade) *trial {
	return &trial{reply: reply, upgrade: u, forget: time.AfterFunc(forgetTrialAfter, u.Skip)}
}

// finishTrial confirms the new agent, or connects l to the old one. connectErr is the result of
// connecting to the new one, and the error is that of l afterward.
func (d *dialer) finishTrial(ctx context.Context, l *hostLink, t *trial, connectErr error) error {
	t.finished.Do(func() {
		defer d.trial.Store(nil)
		defer t.forget.Stop()
		if d.confirm(ctx, l, t, connectErr) != nil {
			t.err = d.revert(ctx, l, t)
		}
	})
	return t.err
}

// confirm ends the upgrade of t with the result of its confirmation.
func (d *dialer) confirm(ctx context.Context, l *hostLink, t *trial, connectErr error) error {
	err := connectErr
	if err == nil {
		err = ConfirmTrial(ctx, l, t.reply, t.upgrade)
	}
	if errors.As(err, new(*OlderAgentError)) { // the host has already returned to its old agent
		err = trialExited(t.reply)
	}
	if ctx.Err() != nil && err != nil { // interrupted; the host returns to its old agent by itself
		t.upgrade.Skip()
		return err
	}
	t.upgrade.End(err)
	if err == nil {
		d.noteInstalled()
		d.installed.Store(true)
	}
	return err
}

// revert ends a trial without waiting for the host's timer, and connects to the old agent.
func (d *dialer) revert(ctx context.Context, l *hostLink, t *trial) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	ctx, release, err := d.takePlace(ctx)
	if err != nil {
		return err
	}
	ssh, err := d.login(ctx)
	if err == nil {
		err = bootstrap.RevertUpgrade(ctx, ssh, t.reply.Home)
		_ = ssh.Close()
	}
	release()
	if err != nil {
		d.f.log.Warn("Cannot revert the agent's upgrade; the host does so itself", "host", d.target.Name, "err", err)
	}

	d.renew.Store(true)
	if c := l.current(); c != nil {
		_ = c.quic.Close(session.CodeReconnect, "the upgrade failed")
	}
	_, err = l.get(ctx, time.Now())
	return err
}

// ConfirmTrial makes the agent that is on trial the installed one. It does so by a sub-task, which
// shows that the agent can be reached and can run commands. u may be nil; the caller ends it.
func ConfirmTrial(ctx context.Context, l Link, reply enrol.Reply, u *Upgrade) error {
	u.settle(ctx)
	ctx, cancel := context.WithTimeout(ctx, confirmWithin)
	defer cancel()

	line := shlex.Quote(reply.Trial) + " confirm-upgrade --home " + shlex.Quote(reply.Home) + " --pid " + strconv.Itoa(reply.PID)
	answer, err := l.Run(ctx, &Request{Task: wire.Task{
		ID: wire.TaskID{Host: "upgrade/" + rand.Text()}, Module: "ansible.builtin.raw", Native: true,
		Args: wire.Dict{Dict: value.DictOf("_raw_params", line)}, Options: wire.Dict{Dict: value.NewDict(0)},
	}})
	switch {
	case errors.Is(err, context.DeadlineExceeded):
		return fmt.Errorf("the new agent did not respond within %s", confirmWithin)
	case err != nil:
		return err
	case answer.Result.Dict == nil:
		return errors.New("the new agent sent no result")
	case fmt.Sprint(answer.Result.Lookup("rc")) == "0":
		return nil
	}

	if l.Info().PID != int64(reply.PID) {
		return trialExited(reply)
	}
	stderr, _ := answer.Result.Str("stderr")
	return errors.New("the new agent cannot be confirmed: " + printable(stderr))
}

func trialExited(reply enrol.Reply) error {
	return fmt.Errorf("the new agent exited after it started; see its log in %s/log", printable(reply.Home))
}

// printable makes text from a host fit for a message.
func printable(text string) string {
	text = strings.Map(func(r rune) rune {
		if unicode.IsControl(r) {
			return ' '
		}
		return r
	}, text)
	return fmt.Sprintf("%.*s", maxCause, strings.TrimSpace(text))
}

// FinishUpgrade connects to the agent that the caller's EnsureAgent has put on trial, and confirms
// it. After an error, the host returns to its old agent. It ends u, which may be nil.
func (f *Fleet) FinishUpgrade(ctx context.Context, t Target, info bootstrap.AgentInfo, u *Upgrade) error {
	t.Transient, t.Way = "", ""
	l := f.linkTo(ctx, &t)
	d, ok := l.build.(*dialer)
	if !ok {
		u.Skip()
		return errors.New("the host has no address")
	}
	pending := newTrial(info.Reply, u)
	defer pending.forget.Stop()
	d.load()
	d.asked.Store(true)
	d.storePin(info)
	d.trial.Store(pending)

	_, err := l.get(ctx, time.Now())
	if err = d.confirm(ctx, l, pending, err); err != nil {
		return errors.Join(err, d.revert(ctx, l, pending))
	}
	return nil
}
