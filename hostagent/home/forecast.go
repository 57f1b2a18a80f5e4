package home

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"os/user"
	"path/filepath"
	"strconv"
	"time"

	"volant/hostagent/unitfile"
)

// Forecast is what Enrol would do in a home.
type Forecast struct {
	Serving *Serving // the agent that is running; may be nil
	Listen  string   // the address to bind
	Refusal error    // why no resident agent could start

	Unit string // the kind of systemd unit; "" for none
	// NoLingering and OldGroups say why a user's agent would have no unit, although it could.
	NoLingering, OldGroups bool
	EndsWithSession        bool
	UnitPending            bool // the next enrollment moves the running agent to a unit
	UnitDisabled           bool // the unit is installed, but would not start at boot

	OtherLimits string // how the resource limits of tasks differ from those of this login
}

// Forecast makes the decisions of Enrol for the setting agent_listen, and changes nothing. It runs
// within the SSH session.
func (h Home) Forecast(ctx context.Context, listen string) Forecast {
	f := Forecast{Serving: h.Serving(), Refusal: ownLoginAllowed(time.Now().Unix() / 86400)}
	f.Listen = listenOn(listen, arrivedAt(os.Getenv("SSH_CONNECTION")), f.Serving)
	u := h.unit(false)
	f.UnitDisabled = u != nil && u.isDisabled(ctx)
	if s := f.Serving; s != nil && !lostLingering(s.Unit) {
		f.Unit, f.EndsWithSession = s.Unit, s.EndsWithSession()
		f.NoLingering = u != nil && lostLingering(u.kind) && !u.mayLinger(ctx)
		f.OtherLimits = differentLimits(s.TaskLimits, SSHLogin().Limits)
		f.UnitPending = s.canMoveTo(u) && !u.outdated(SSHLogin())
		return f
	}
	if f.Refusal == nil {
		f.Refusal = h.checkLog()
	}

	switch {
	case u == nil:
	case u.outdated(SSHLogin()):
		f.OldGroups = true
	case u.kind == unitUser && !u.mayLinger(ctx):
		f.NoLingering = true
	default:
		f.Unit = u.kind
	}
	agent := Serving{PID: os.Getpid(), Unit: f.Unit} // it would start in this session
	f.EndsWithSession = agent.EndsWithSession()
	return f
}

// isDisabled reports whether the unit is installed, but is disabled, is masked or has lost
// lingering.
func (u *unit) isDisabled(ctx context.Context) bool {
	if _, err := os.Lstat(u.file); err != nil {
		return false
	}
	return lostLingering(u.kind) || u.systemctl(ctx, "is-enabled", "--quiet", u.name()) != nil
}

// checkLog returns an error if the agent's log exists and cannot be written.
func (h Home) checkLog() error {
	log, err := os.OpenFile(h.Path("log"), os.O_WRONLY, 0)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	return log.Close()
}

// mayLinger reports whether linger would succeed. It asks polkit what logind would ask it. Without
// polkit, logind refuses.
func (u *unit) mayLinger(ctx context.Context) bool {
	me, err := user.Current()
	if err != nil {
		return false
	}
	if _, err := os.Stat(filepath.Join(unitfile.LingerDir, me.Username)); err == nil {
		return true
	}
	const action = "org.freedesktop.login1.set-self-linger"
	return u.run(ctx, "pkcheck", "--action-id", action, "--process", strconv.Itoa(os.Getpid())) == nil
}
