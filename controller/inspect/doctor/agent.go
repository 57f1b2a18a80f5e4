package doctor

import (
	"cmp"
	"strings"

	"volant/bootstrap"
	"volant/wire/hosttrial"
)

const (
	enableLingering = "Run `loginctl enable-linger USER` as root."
	upgradeAsRoot   = "Run `volant agent upgrade --become` on one such host, and examine it again."
)

// agent decides how runs would manage the host, as fleet.Fleet does when it connects.
func (d diagnosis) agent() (method, Finding) {
	t, s := d.Trial, d.Settings
	switch {
	case s.Agent == none:
		return d.withoutAgent(verdict(Slow, "agent is set to none."))
	case d.Outdated && s.Agent != transient:
		return methodUnreachable, verdict(Unavailable, "The agent is older than this controller and agent_upgrade is manual, so runs refuse the host.").
			fix("Run `volant agent upgrade`.")
	case t == nil:
		return d.agentDidNotRun()
	case s.Agent == transient:
		return methodTransient, verdict(Slow, "Each run uploads a transient agent, as configured.")
	case t.HomeError != "":
		return methodUnreachable, verdict(Unavailable, "The agent refuses its directory.").because(t.HomeError).
			fix("Make the directory private to the login user, or remove it.")
	case d.Stranded:
		return methodUnknown, verdict(Unknown, "The agent is running in a directory that has become unusable, so runs may fail.").
			because(strings.Join(d.Placement.Refused, "; ")).fix("Make the directory usable again.")
	case t.OtherUser:
		return methodUnreachable, verdict(Unavailable, "The agent is running under another UID than the login.").
			fix("As root, kill the process that `volant agent status` names. The next run starts a new one.")
	case d.Hung:
		return methodUnreachable, verdict(Unavailable, "The agent is running, but does not respond.").
			fix("Check the host's load. The next run replaces the agent, unless it is only slow.")
	case t.StartError != "" && (!s.Fallback || s.Port != 0 || s.FixedAddress):
		return methodUnreachable, verdict(Unavailable, "The agent cannot start, so runs fail.").because(t.StartError).
			fix("Correct the error, or set `volant_agent: transient`.")
	case t.StartError != "":
		return methodTransient, verdict(Slow, "A resident agent cannot start, so each run uploads a transient one.").
			because(t.StartError).fix("Correct the error, and run `volant agent upgrade`.")
	case s.Remembered != "":
		return methodTransient, verdict(Slow, "A resident agent can run, but runs still use an earlier fallback.").
			because(s.Remembered).fix("Run `volant agent upgrade`.")
	case d.BridgeError != "" && !d.UDP:
		return methodUnknown, verdict(Unknown, "The agent is running, but was not reached, so runs may fail.").because(d.BridgeError).
			fix("Kill the process that `volant agent status` names. The next run starts a new one.")
	case t.OtherLimits != "":
		return methodResident, verdict(Limited, "Tasks get the resource limits of the agent's unit, which differ from those of a login.").
			because(t.OtherLimits).fix("Run `volant agent upgrade` and reboot the host, or set `volant_agent: transient`.")
	case t.Running != "":
		return methodResident, verdict(Works, "A resident agent is running.")
	}
	return methodResident, verdict(Works, "A resident agent can be installed.")
}

// agentDidNotRun is agent for a host on which the program did not run.
func (d diagnosis) agentDidNotRun() (method, Finding) {
	if d.Placement.RootCopy {
		return methodUnknown, verdict(Unknown, "Root has installed another build of the agent's program.").fix(upgradeAsRoot)
	}
	if d.Placement.OtherBuild != "" && d.FailureKind == bootstrap.KindDiskFull {
		return methodUnknown, verdict(Unknown, "Another build of the agent is installed, and there is no room to try or install this one.").
			because(d.Failure).fix("Free about 30 MB.")
	}
	if !d.NoAgentFits {
		return methodUnknown, verdict(Unknown, "The agent's program could not be tried.").because(d.Failure)
	}
	refused := strings.Join(d.Placement.Refused, "; ")
	if b := d.Become; d.Placement.NeedsRoot && b != nil {
		if b.HasDirectory {
			return methodUnknown, verdict(Limited, "Only root can install the agent's program. Until it has, plays without become get no agent.").
				because(refused).fix(upgradeAsRoot)
		}
		if b.MissingPassword {
			return methodUnknown, verdict(Unknown, "Only root can install the agent's program, and become needs a password.").
				because(refused).fix("Add --ask-become-pass.")
		}
	}

	var f Finding
	switch d.FailureKind {
	case bootstrap.KindArch:
		f = verdict(Slow, "There is no agent for this system.").because(d.Failure)
	case bootstrap.KindDiskFull:
		f = verdict(Slow, "There is no room for the agent.").because(cmp.Or(refused, d.Failure)).
			fix("Free about 30 MB, or set VOLANT_AGENT_HOME on the host.")
	case bootstrap.KindHome:
		f = verdict(Slow, "No directory can hold the agent's program.").because(cmp.Or(refused, d.Failure)).
			fix("Set VOLANT_AGENT_HOME on the host to a directory that allows execution.")
	default:
		f = verdict(Slow, "The host does not execute the agent's program.").because(d.Failure)
	}
	if d.Survey.First("fapolicyd") != "" && d.FailureKind != bootstrap.KindArch {
		f.Remedy = "Exempt the login account from fapolicyd; see docs/reference/hosts.md."
	}
	if !d.Settings.Fallback {
		f.Status, f.Summary = Unavailable, f.Summary+" Runs fail, because agent_fallback is off."
		return methodUnreachable, f
	}
	return d.withoutAgent(f)
}

// withoutAgent completes the finding of a host whose tasks are left to ansible-core.
func (d diagnosis) withoutAgent(f Finding) (method, Finding) {
	if d.Settings.Core == "" {
		f.Status, f.Summary = Unavailable, f.Summary+" Runs fail, because the controller has no ansible-core."
		return methodUnreachable, f.fix("Run `volant setup`.")
	}
	f.Summary += " ansible-core runs the tasks."
	return methodAgentless, f
}

func (d diagnosis) reboot() Finding {
	t := d.Trial
	if t.Unit != "" && t.UnitDisabled {
		remedy := "Unmask and enable the agent's " + t.Unit + " unit."
		if t.Unit == "user" && d.Survey.First("lingering") == "" {
			remedy = enableLingering
		}
		return verdict(Limited, "The agent's unit does not start at boot, so the next run has to start the agent.").fix(remedy)
	}
	if t.Unit != "" && d.policy() != "" {
		return verdict(Unknown, "Whether "+d.policy()+" lets systemd start the agent at boot cannot be tried in advance.").
			fix("Install the agent on one such host, reboot it, and run `volant agent status`.")
	}
	if t.Unit != "" {
		return verdict(Works, "A "+t.Unit+" unit of systemd starts the agent.")
	}

	var cause, remedy string
	switch t.NoUnit {
	case hosttrial.NoUnitSystemd:
		cause = "The host has no systemd"
	case hosttrial.NoUnitLinger:
		cause, remedy = "The login may not enable lingering", enableLingering
	case hosttrial.NoUnitGroups:
		cause, remedy = "The user's service manager lacks groups of the login", "Restart user@UID.service as root."
	case hosttrial.NoUnitPending:
		cause, remedy = "The agent started before lingering was enabled", "Run `volant agent upgrade`."
	case hosttrial.NoUnitHome:
		cause = "The agent is not in its usual directory"
	default:
		cause = "The running agent has no unit"
	}
	if t.Session {
		return verdict(Slow, cause+", and logind ends the agent at logout, so each run logs in to start it.").fix(cmp.Or(remedy, enableLingering))
	}
	return verdict(Limited, cause+", so after a reboot the next run has to start the agent.").fix(remedy)
}

func (d diagnosis) udp() Finding {
	switch {
	case d.Settings.NoUDP:
		return verdict(Slow, "Runs connect through SSH, because agent_listen is none.")
	case d.Settings.ConfinedBy != "":
		return verdict(Works, "Traffic stays inside SSH, because of "+d.Settings.ConfinedBy+".")
	case d.UDP:
		return verdict(Works, "A QUIC handshake succeeded.")
	case d.UDPError == "":
		return verdict(Slow, "Runs connect through SSH, because the running agent has no port.").fix("Set agent_listen to an address.")
	}
	remedy := "Set agent_port, and allow that UDP port from the controller."
	if d.Settings.Port != 0 {
		remedy = "Allow the UDP port of agent_port from the controller."
	}
	if d.Settings.FixedAddress {
		remedy = "Check that agent_listen is the address at which the controller reaches the host. " + remedy
	}
	return verdict(Slow, "A QUIC handshake failed, so runs connect through SSH.").because(d.UDPError).fix(remedy)
}

func (d diagnosis) fips() Finding {
	switch {
	case d.Survey.First("fips") != "1":
		return verdict(NotApplicable, "The kernel is not in FIPS mode.")
	case d.method == methodAgentless:
		return verdict(Works, "Without an agent, the host's own SSH server and Python do all cryptography.")
	}
	return verdict(Limited, "The kernel is in FIPS mode, but the agent is not validated and ignores the crypto policy. Python runs copy and downloads.").
		fix("Where validated cryptography is required, set `volant_agent: none`.")
}
