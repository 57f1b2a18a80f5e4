package cli

import "volant/internal/manual"

// Parts of pages that several commands share.
var (
	ConfigEnvironment = []manual.Item{
		{Term: "ANSIBLE_CONFIG", Text: "The configuration file to read."},
		{Term: "ANSIBLE_*", Text: "ansible-core settings. See docs/reference/settings.md."},
		{Term: "VOLANT_*", Text: "Volant-specific settings. See docs/reference/settings.md."},
		{Term: "VOLANT_JSONL_FILE", Text: "Output file of the volant.jsonl callback, which writes one JSON object per event."},
	}
	ConfigFiles = []manual.Item{
		{Term: "ansible.cfg", Text: "Configuration file. Volant uses the first that exists: ANSIBLE_CONFIG, ./ansible.cfg (unless the directory is world-writable), ~/.ansible.cfg, /etc/ansible/ansible.cfg. Volant-specific settings are in the [volant] section."},
	}
	RunFiles = append(append([]manual.Item{}, ConfigFiles...),
		manual.Item{Term: "~/.local/state/volant/", Text: "The controller's key and the keys of known agents. To change the location, set XDG_STATE_HOME, or state_dir in the [volant] section."},
		manual.Item{Term: "~/.cache/volant/", Text: "Cached analysis of module files; safe to delete. To change the location, set XDG_CACHE_HOME, or cache_dir in the [volant] section."},
		manual.Item{Term: "~/.ssh/config, ~/.ssh/known_hosts", Text: "SSH options and host keys for the logins that install the agent and renew the controller's enrollment."},
	)
	RunExit = []manual.Item{
		{Term: "0", Text: "Success, or no hosts matched."},
		{Term: "1", Text: "A fatal error, such as a missing playbook, role or handler, or a template error in a play."},
		{Term: "2", Text: "A task failed on a host, or the command line is invalid."},
		{Term: "4", Text: "A host was unreachable, a file could not be parsed, or the playbook uses an unsupported feature (reported before connecting)."},
		{Term: "5", Text: "An option or setting has an invalid value."},
		{Term: "99", Text: "Interrupted."},
		{Term: "250", Text: "Unexpected internal error."},
	}
	PlainExit = []manual.Item{
		{Term: "0", Text: "Success."},
		{Term: "1", Text: "The command failed."},
		{Term: "2", Text: "Invalid command line."},
		{Term: "5", Text: "An option or setting has an invalid value."},
	}
)
