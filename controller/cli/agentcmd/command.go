// Package agentcmd implements volant agent.
package agentcmd

import (
	"volant/controller/cli"
	"volant/internal/manual"
)

const (
	hostOptions = "inventory limit extra-vars forks playbook-dir vault-id ask-vault-password vault-password-file " +
		"private-key user connection timeout ssh-common-args sftp-extra-args scp-extra-args ssh-extra-args ask-pass connection-password-file " +
		"become become-method become-user ask-become-pass become-password-file"
	changeOptions = hostOptions + " json list-hosts"
	// notSelectors seem to select hosts. Ignoring them would change more hosts than the user meant.
	notSelectors = "group project max-hosts"
)

// common returns the options for the short help of an action on hosts, its own first.
func common(own ...string) []string {
	return append(own, "--inventory", "--limit", "--user", "--ask-pass", "--forks")
}

// Command is volant agent.
var Command = &cli.Command{
	Run: agentMain,
	Page: manual.Page{
		Summary: "manage the agents of an inventory",
		Text: []string{
			"Logs in to each host over SSH with the same settings as a play, and inspects or changes the agent of the login account. PATTERN is a host pattern; the default is all.",
		},
		Actions: []manual.Action{
			{Name: "status", Args: "[PATTERN]", Options: hostOptions + " json", Summary: "show the state of the agents", Text: "Shows whether each agent is running, its version, its listen address and its systemd unit. A host whose tasks run through ansible-core is shown as agentless."},
			{Name: "upgrade", Args: "[PATTERN]", Options: changeOptions, Refuses: notSelectors, Summary: "install this controller's version of the agent", Text: "Two hosts go first. A host whose new agent fails returns to its old one, and no further host is upgraded. A newer agent stays. Running tasks finish on the old agent. Runs upgrade an agent automatically if it is older or was installed by this controller. They refuse a host whose older agent they cannot replace, such as an outbound one. If another controller installed it and the two builds cannot be ordered, runs use it as it is and report this with -v."},
			{Name: "keys", Args: "[PATTERN]", Options: changeOptions + " revoke rotate", Refuses: notSelectors, Summary: "list, revoke or rotate controller keys", Text: "Lists the authorized controllers and when their leases expire."},
			{Name: "uninstall", Args: "[PATTERN]", Options: changeOptions, Refuses: notSelectors, Summary: "stop the agents and remove all their files", Text: "Also stops their tasks. Without a host pattern, it applies to the whole inventory and asks for confirmation on a terminal."},
			{Name: "enroll", Aliases: []string{"enrol"}, Options: "server-dir max-hosts expires-in group var project job name replace ephemeral require-proof wait", Summary: "print a command that installs an outbound agent", Text: "It is for hosts that accept no inbound connections. Run enroll on the server. Alias: enrol."},
			{Name: "admit", Args: "HOST...", Options: "server-dir job withdraw", Refuses: notSelectors, Summary: "let jobs with converge run on enrolled hosts", Text: "Takes host names, not patterns, and requires --job. Run it on the server."},
			{Name: "configure", Args: "HOST...", Options: "server-dir group remove-group var remove-var", Refuses: "project max-hosts limit list-hosts", Summary: "change the groups and variables of enrolled hosts", Text: "Takes host names, not patterns. It changes all of the hosts or none. Run it on the server."},
			{Name: "listen", Args: "[PATTERN]", Options: hostOptions + " scope", Summary: "report changes of watched resources", Text: "Stays connected to the agents and prints a line of JSON when the resources that they watch change, until standard input closes. It installs no agent. The server runs it for jobs with watch."},
			{Name: "disarm", Args: "[PATTERN]", Options: changeOptions + " run", Refuses: notSelectors, Summary: "keep the changes of an armed run whose controller died", Text: "Stops the timer of --revert-on-lockout on each host that accepts a new login with a new become. The run can still be undone. A host that is not armed for the run fails."},
			{Name: "drop-undo", Args: "PATTERN", Options: changeOptions, Refuses: notSelectors, Summary: "remove the undo data of hosts", Text: "Their runs can then no longer be undone. Prints how many bytes that freed. Use the pattern all for the whole inventory. It reaches the stores of the login and of the users that its tasks have become; through root, as with --become, it reaches all. It keeps and reports runs that are in progress, are armed for lockout revert, or belong to an open rollout with on_failure: undo."},
			{Name: "release-undo", Args: "[PATTERN]", Options: changeOptions + " rollout", Refuses: notSelectors, Summary: "end the protection of a rollout's undo data", Text: "Removes nothing. The server runs it when the rollout ends, and logs the ID if a host was not reached."},
			{Name: "doctor", Args: "[PATTERN]", Options: hostOptions + " json", Refuses: notSelectors + " list-hosts", Summary: "tell what will work on each kind of host", Text: "Reports on installation, reboots, UDP, become, Python, undo, lockout revert, watch and FIPS mode, with remedies, and groups equal hosts. It runs a temporary copy of the agent's program and becomes root once, but installs nothing and leaves no file. With --json it adds what it observed, for a bug report."},
		},
		Environment: cli.ConfigEnvironment, Files: cli.RunFiles,
		Exit: []manual.Item{
			{Term: "0", Text: "Success."},
			{Term: "1", Text: "The command failed before it connected to any host."},
			{Term: "2", Text: "The command failed on a host, or the command line is invalid."},
			{Term: "3", Text: "doctor found a feature that is unavailable or unknown, or did not examine a host."},
			{Term: "4", Text: "A host was unreachable."},
		},
		Examples: []manual.Item{
			{Term: "volant agent doctor -i inventory", Text: "find out what will work, before installing anything"},
			{Term: "volant agent status -i inventory", Text: "show the status of all agents"},
			{Term: "volant agent upgrade -i inventory web", Text: "upgrade the agents of a group"},
			{Term: "volant agent keys -i inventory --revoke ci@runner7", Text: "revoke a controller's key"},
			{Term: "volant agent drop-undo -i inventory web1", Text: "free the disk space of a host's undo data"},
			{Term: "volant agent uninstall -i inventory --json", Text: "remove all agents and their files"},
		},
	},
	Common: map[string][]string{
		"status": common("--json"), "upgrade": common("--json"), "keys": common("--revoke", "--rotate", "--json"), "listen": common("--scope"),
		"uninstall": common("--list-hosts", "--json"), dropUndo: common("--list-hosts", "--become", "--json"), releaseUndo: common("--rollout"),
		disarm: common("--run", "--ask-become-pass"), "doctor": common("--ask-become-pass", "--json"),
	},
}
