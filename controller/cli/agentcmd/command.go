// Package agentcmd implements volant agent.
package agentcmd

import (
	"volant/controller/cli"
	"volant/internal/manual"
)

// Command is volant agent.
var Command = &cli.Command{
	Run: agentMain,
	Page: manual.Page{
		Summary: "manage the agents of an inventory",
		Text: []string{
			"Logs in to each host over SSH with the same settings as a play, and inspects or changes the agent of the login account.",
			"status shows whether the agent is running, its version, its listen address and its systemd unit. A host whose tasks run through ansible-core is shown as agentless.",
			"upgrade installs this controller's version of the agent, unless the host has a newer one. Running tasks finish on the old agent. Runs upgrade an agent automatically if it is older or was installed by this controller. If another controller installed it and the two builds cannot be ordered, runs use it as it is and report this with -v.",
			"keys lists the authorized controllers and when their leases expire. --revoke removes one immediately, and --rotate replaces this controller's key.",
			"uninstall stops the agent and its tasks and removes all its files. Without a host pattern, it applies to the whole inventory and asks for confirmation on a terminal.",
			"enroll prints a command that installs an outbound agent, for hosts that accept no inbound connections. Run enroll on the server. enrol is an alias.",
			"admit lets jobs with converge run on hosts that are already enrolled, and --withdraw takes that back. It takes host names, not patterns. Run it on the server.",
			"listen stays connected to the agents and prints a line of JSON when the resources that they watch change, until standard input closes. It installs no agent. The server runs it for jobs with watch.",
			"drop-undo removes the undo data of the hosts, so that their runs can no longer be undone, and prints how many bytes that freed. It requires a host pattern. It reaches the stores of the login and of the users that its tasks have become; through root, as with --become, it reaches all. It keeps and reports runs that are in progress, are armed for lockout revert, or belong to an open rollout with on_failure: undo.",
			"release-undo ends the protection of a rollout's undo data, and removes nothing. The server runs it when the rollout ends, and logs the ID if a host was not reached.",
		},
		Environment: cli.ConfigEnvironment, Files: cli.RunFiles,
		Exit: []manual.Item{
			{Term: "0", Text: "Success."},
			{Term: "1", Text: "The command failed before it connected to any host."},
			{Term: "2", Text: "The command failed on a host, or the command line is invalid."},
			{Term: "4", Text: "A host was unreachable."},
		},
		Examples: []manual.Item{
			{Term: "volant agent status -i inventory", Text: "show the status of all agents"},
			{Term: "volant agent upgrade -i inventory web", Text: "upgrade the agents of a group"},
			{Term: "volant agent keys -i inventory --revoke ci@runner7", Text: "revoke a controller's key"},
			{Term: "volant agent drop-undo -i inventory web1", Text: "free the disk space of a host's undo data"},
			{Term: "volant agent uninstall -i inventory --json", Text: "remove all agents and their files"},
		},
	},
	Common: map[string][]string{
		"": {"--inventory", "--limit", "--json", "--revoke", "--rotate", "--user", "--ask-pass", "--forks"},
	},
}
