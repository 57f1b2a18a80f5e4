package fleet

import (
	"fmt"

	"volant/wire"
	"volant/wire/session"
)

// OlderAgentError refuses a host whose agent is older than the controller and was not replaced.
// Such an agent would ignore the parts of a request that it does not know.
type OlderAgentError struct {
	Agent, Controller string // their releases
	Cause             string // why the agent was not replaced
}

// Error names the command that replaces the agent.
func (e *OlderAgentError) Error() string {
	const format = "The agent on this host (%s) is older than this controller (%s), and was not replaced because %s. " +
		"Run `volant agent upgrade` with this inventory."
	return fmt.Sprintf(format, printable(e.Agent), e.Controller, e.Cause)
}

// refuseOlder closes c and returns an *OlderAgentError if it leads to an older agent. It sends no
// Goodbye, which would cancel the sub-tasks that a run has left there before it was resumed.
func (d *dialer) refuseOlder(c *conn) error {
	cfg := &d.f.cfg
	runsTasks := !cfg.AllowOlder && !cfg.Listener
	if !runsTasks || cfg.Binaries == nil || !wire.OlderRelease(c.hello.Agent, cfg.Binaries.Version()) {
		return nil
	}

	_ = c.quic.Close(session.CodeRefused, "the agent is older than the controller") // it may have ended
	return &OlderAgentError{Agent: c.hello.Agent, Controller: cfg.Binaries.Version(), Cause: d.whyNotReplaced()}
}

// whyNotReplaced returns OlderAgentError.Cause.
func (d *dialer) whyNotReplaced() string {
	switch {
	case d.target.Relay != nil:
		return "runs do not upgrade outbound agents"
	case d.target.Enrol.Passive:
		return "this command installs no agent on it"
	case d.target.Enrol.Keep:
		return "agent_upgrade is manual"
	case d.installedLately():
		return "it came back within a day of the last upgrade, as when an older controller uses the same account"
	}
	if failure := d.f.upgrades.Stopped(); failure != nil {
		return "the upgrade of the agent on " + failure.Host + " has failed"
	}
	if obstacle := d.obstacle.Load(); obstacle != nil {
		return *obstacle
	}
	return "it took over during the run"
}
