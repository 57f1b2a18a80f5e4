package agentmain

import "volant/internal/manual"

// pages is the manual's prose.
var pages = map[string]manual.Page{
	"volant-agent": {
		Summary: "the agent on a managed host",
		Section: 8, // volant-agent(1) is `volant agent`
		Text: []string{
			"A controller installs, starts and upgrades the agent automatically over SSH. Use these commands to inspect the agent, add it to a machine image or remove it. Each login account has its own agent, which accepts any number of controllers that have enrolled over SSH as that account.",
			"With systemd, the agent runs as a system unit for root and as a lingering user unit for other users. Without systemd, it runs as a background process; root's outbound agent gets a service where there is OpenRC. It uses no CPU while idle.",
		},
		Files: []manual.Item{
			{Term: "/var/lib/volant-agent/", Text: "Directory of root's agent: binary, key, authorized controllers, journal, caches and undo store."},
			{Term: "~/.local/share/volant-agent/", Text: "Directory of any other user's agent."},
			{Term: "/etc/needrestart/conf.d/volant-agent.conf", Text: "Keeps needrestart from restarting root's agent."},
			{Term: "/var/tmp/volant-worker-cache-UID/", Text: "Cached Python module files for tasks that use become with that user."},
			{Term: "/var/tmp/volant-undo-UID/", Text: "Undo store of a become user other than root."},
		},
		Exit: []manual.Item{
			{Term: "0", Text: "Success."},
			{Term: "1", Text: "The command failed. For status: no agent is running."},
			{Term: "2", Text: "For the enrollment command with --wait: the host's run failed, and is not tried again."},
			{Term: "3", Text: "For leave: the host is not enrolled."},
			{Term: "4", Text: "For leave: the server did not confirm the departure in time."},
			{Term: "80", Text: "Invalid command line."},
			{Term: "124", Text: "For the enrollment command with --wait: the timeout expired."},
		},
		Examples: []manual.Item{
			{Term: "volant-agent status", Text: "show the agent's status and authorized controllers"},
			{Term: "volant-agent keys", Text: "list the authorized controllers"},
			{Term: "volant-agent uninstall", Text: "stop the agent and remove all its files"},
		},
		See: []string{"volant"},
	},
}
