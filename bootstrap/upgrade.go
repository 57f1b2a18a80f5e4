package bootstrap

import (
	"context"
	"errors"
	"fmt"

	"volant/internal/agenthome"
	"volant/internal/py/shlex"
)

// upgrade is the replacement of a working program, across the attempts of one EnsureAgent.
type upgrade struct {
	begun   bool
	home    string
	program string // the new one; empty until its upload begins
}

// begin reports whether the program of p may be replaced, and marks it to be kept during a trial.
func (u *upgrade) begin(ctx context.Context, p *probed, e Enrolment) bool {
	if p.found == "" || e.MayReplace == nil {
		return true
	}
	if !u.begun && !e.MayReplace(ctx) {
		return false
	}
	u.begun, u.home, p.onTrial = true, p.home, true
	return true
}

// errBadSettings is the cause of a KindStart error if the host cannot use the port or address.
var errBadSettings = errors.New("the agent's settings are unusable")

// blamesProgram reports whether an installation may have failed because of the new program, and
// not for lack of space, privileges or a connection.
func blamesProgram(err error) bool {
	if errors.Is(err, errBadSettings) {
		return false
	}
	e, ok := errors.AsType[*Error](err)
	return ok && (e.Kind == KindExec || e.Kind == KindStart || e.Kind == KindUpload || e.Kind == KindTimeout)
}

// returnToOld enrolls with the old program after the new one has failed. It does not rely on that
// one to have cleaned up.
func (c *Client) returnToOld(ctx context.Context, e Enrolment, u *upgrade, cause error) (AgentInfo, error) {
	const script = `a=%s/bin/volant-agent; n=%s; [ ! -e "$a-previous" ] || mv -f "$a-previous" "$a"; [ "$a" -ef "$n" ] || rm -f "$n"`
	var info AgentInfo
	_, err := c.script(ctx, probeWithin, fmt.Sprintf(script, shlex.Quote(u.home), shlex.Quote(u.program)), nil)
	if err == nil {
		info, err = c.enrolInstalled(ctx, e)
	}
	info.UpgradeError = cause
	return info, err
}

// serves reports whether a resident agent runs in home.
func (c *Client) serves(ctx context.Context, home string) bool {
	out, err := c.script(ctx, probeWithin, shlex.Quote(home+"/bin/volant-agent")+" status --home "+shlex.Quote(home), nil)
	return err == nil && out.Code == 0
}

// RevertUpgrade stops the agent that is on trial in home, if there is one, and removes its program.
// The next EnsureAgent starts the old one.
func RevertUpgrade(ctx context.Context, s Session, home string) error {
	ctx, cancel := context.WithTimeout(ctx, probeWithin)
	defer cancel()
	_, err := s.Run(ctx, "/bin/sh "+shlex.Quote(home+"/"+agenthome.RevertUpgrade), nil)
	return err
}
