package cli

import "volant/internal/manual"

// Parts of pages that several commands share.
var (
	ConfigEnvironment = []manual.Item{
		{Term: "ANSIBLE_CONFIG", Text: "The configuration file to read."},
		{Term: "ANSIBLE_*", Text: "Settings, as in ansible-core; docs/settings.md lists them."},
		{Term: "VOLANT_*", Text: "Volant's own settings; docs/settings.md lists them."},
		{Term: "VOLANT_JSONL_FILE", Text: "The file that the callback volant.jsonl writes to, one JSON object for each event."},
	}
	ConfigFiles = []manual.Item{
		{Term: "ansible.cfg", Text: "Configuration: the file ANSIBLE_CONFIG names, else that of the current directory (not when everyone may write there), else ~/.ansible.cfg, else /etc/ansible/ansible.cfg. Volant's own settings are in the section [volant]."},
	}
	RunFiles = append(append([]manual.Item{}, ConfigFiles...),
		manual.Item{Term: "~/.local/state/volant/", Text: "The controller's key and the keys of the agents it knows. XDG_STATE_HOME and state_dir in the section [volant] move it."},
		manual.Item{Term: "~/.cache/volant/", Text: "What is known of module files; may be removed at any time. XDG_CACHE_HOME and cache_dir in the section [volant] move it."},
		manual.Item{Term: "~/.ssh/config, ~/.ssh/known_hosts", Text: "How hosts are reached for the SSH logins that install the agent and renew its lease, and which host keys are right."},
	)
	RunExit = []manual.Item{
		{Term: "0", Text: "All is well; or no host matched."},
		{Term: "1", Text: "An error that ended the run: a playbook or role is missing, a handler is unknown, a template of a play failed."},
		{Term: "2", Text: "A task failed on a host; or the command line is wrong."},
		{Term: "4", Text: "A host was unreachable; a file could not be parsed; or something cannot run here, named before the first connection."},
		{Term: "5", Text: "An option or a setting has a wrong value."},
		{Term: "99", Text: "Interrupted."},
		{Term: "250", Text: "An error that nobody expected."},
	}
	PlainExit = []manual.Item{
		{Term: "0", Text: "All is well."},
		{Term: "1", Text: "It could not be done."},
		{Term: "2", Text: "The command line is wrong."},
		{Term: "5", Text: "An option or a setting has a wrong value."},
	}
)
