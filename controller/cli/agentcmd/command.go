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
		Summary: "look after the agents of an inventory",
		Text: []string{
			"Logs in to the hosts over SSH, as a play would, and asks or changes the agent of the login account.",
			"status says whether an agent runs, of which release, where it listens and what keeps it alive; a host whose tasks ansible-core runs is agentless. upgrade installs the agent of this volant where there is none or another, unless that is newer; what runs is finished by the old one. Runs do so by themselves where the agent is older, or was installed by this controller; the agent of another controller's build, of which nothing tells whether it is older, they work with and leave alone (-v says so). keys lists the controllers that an agent serves, with their leases; --revoke ends one at once, --rotate makes this controller a new key. uninstall ends the agent with whatever it runs, and removes everything it keeps; without hosts it takes the whole inventory's, and asks first on a terminal.",
		},
		Environment: cli.ConfigEnvironment, Files: cli.RunFiles,
		Exit: []manual.Item{
			{Term: "0", Text: "All is well."},
			{Term: "1", Text: "It could not be begun."},
			{Term: "2", Text: "It could not be done on a host; or the command line is wrong."},
			{Term: "4", Text: "A host was unreachable."},
		},
		Examples: []manual.Item{
			{Term: "volant agent status -i inventory", Text: "which agents run"},
			{Term: "volant agent upgrade -i inventory web", Text: "bring the agents of a group up to this release"},
			{Term: "volant agent keys -i inventory --revoke ci@runner7", Text: "no longer serve a controller"},
			{Term: "volant agent uninstall -i inventory --json", Text: "leave nothing behind"},
		},
	},
	Common: map[string][]string{
		"": {"--inventory", "--limit", "--json", "--revoke", "--rotate", "--user", "--ask-pass", "--forks"},
	},
}
