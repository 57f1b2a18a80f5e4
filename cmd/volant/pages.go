package main

import "volant/internal/manual"

// Parts of pages that several commands share.
var (
	configEnvironment = []manual.Item{
		{Term: "ANSIBLE_CONFIG", Text: "The configuration file to read."},
		{Term: "ANSIBLE_*", Text: "Settings, as in ansible-core; docs/settings.md lists them."},
		{Term: "VOLANT_*", Text: "Volant's own settings; docs/settings.md lists them."},
		{Term: "VOLANT_JSONL_FILE", Text: "The file that the callback volant.jsonl writes to, one JSON object for each event."},
	}
	configFiles = []manual.Item{
		{Term: "ansible.cfg", Text: "Configuration: the file ANSIBLE_CONFIG names, else that of the current directory (not when everyone may write there), else ~/.ansible.cfg, else /etc/ansible/ansible.cfg. Volant's own settings are in the section [volant]."},
	}
	runFiles = append(append([]manual.Item{}, configFiles...),
		manual.Item{Term: "~/.local/state/volant/", Text: "The controller's key and the keys of the agents it knows. XDG_STATE_HOME and state_dir in the section [volant] move it."},
		manual.Item{Term: "~/.cache/volant/", Text: "What is known of module files; may be removed at any time. XDG_CACHE_HOME and cache_dir in the section [volant] move it."},
		manual.Item{Term: "~/.ssh/config, ~/.ssh/known_hosts", Text: "How hosts are reached for the SSH logins that install the agent and renew its lease, and which host keys are right."},
	)
	runExit = []manual.Item{
		{Term: "0", Text: "All is well; or no host matched."},
		{Term: "1", Text: "An error that ended the run: a playbook or role is missing, a handler is unknown, a template of a play failed."},
		{Term: "2", Text: "A task failed on a host; or the command line is wrong."},
		{Term: "4", Text: "A host was unreachable; a file could not be parsed; or something cannot run here, named before the first connection."},
		{Term: "5", Text: "An option or a setting has a wrong value."},
		{Term: "99", Text: "Interrupted."},
		{Term: "250", Text: "An error that nobody expected."},
	}
	plainExit = []manual.Item{
		{Term: "0", Text: "All is well."},
		{Term: "1", Text: "It could not be done."},
		{Term: "2", Text: "The command line is wrong."},
		{Term: "5", Text: "An option or a setting has a wrong value."},
	}
)

// pages is the prose of every command for users, by full name.
var pages = map[string]manual.Page{
	"volant": {
		Summary: "run Ansible playbooks through resident agents",
		Text: []string{
			"Volant runs the Ansible playbooks, roles and inventories people already have, unchanged. SSH installs an agent and renews its lease now and then; otherwise the controller talks to it over one QUIC connection, and the agent runs modules natively or in a warm Python.",
			"A link named as one of ansible-core's commands, such as ansible-playbook, does as that command; volant shims writes these links.",
		},
		Environment: configEnvironment, Files: runFiles, Exit: runExit,
	},
	"volant agent": {
		Summary: "look after the agents of an inventory",
		Text: []string{
			"Logs in to the hosts over SSH, as a play would, and asks or changes the agent of the login account.",
			"status says whether an agent runs, of which release, where it listens and what keeps it alive. upgrade installs the agent of this volant where there is none or another, unless that is newer; what runs is finished by the old one. Runs do so by themselves where the agent is older, or was installed by this controller; the agent of another controller's build, of which nothing tells whether it is older, they work with and leave alone (-v says so). keys lists the controllers that an agent serves, with their leases; --revoke ends one at once, --rotate makes this controller a new key. uninstall ends the agent with whatever it runs, and removes everything it keeps; without hosts it takes the whole inventory's, and asks first on a terminal.",
		},
		Environment: configEnvironment, Files: runFiles,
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
	"volant playbook": {
		Summary: "run playbooks, as ansible-playbook does",
		Text: []string{
			"Runs the plays of the playbooks on the hosts of an inventory. Options, output, recap and exit codes are those of ansible-playbook.",
			"Before the first connection every statement that cannot run here is named and the run is refused, so that nothing is left half-done; --unsupported=warn lets it go on. --syntax-check and the listings do not look for that.",
			"A host that has no agent gets one over SSH; a host whose agent lives is not logged in to. The first interrupt cancels what runs and ends with code 99, the second ends at once.",
			"A run is written down as it goes, sealed with the controller's key. One whose controller was killed, interrupted or switched off goes on with --resume RUN where it stood, with its variables, loops, handlers and counts: what was done is not done again, what was running on the hosts is collected, and what may or may not have completed is reported as such. Ctrl-C, and a signal such as timeout sends, end the tasks that run; --resume runs these again. It is refused when a file it read or the hosts of a play are not what they were; passwords are asked for again.",
		},
		Environment: configEnvironment, Files: runFiles, Exit: runExit,
		Examples: []manual.Item{
			{Term: "volant playbook -i inventory site.yml", Text: "run a playbook"},
			{Term: "volant playbook --resume last", Text: "go on with the run that was broken off last"},
			{Term: "volant playbook -i inventory site.yml --check --diff --limit 'web:!web3'", Text: "show what would change on some hosts"},
			{Term: "volant playbook -i inventory site.yml --tags config -e version=1.4 -e @secrets.yml", Text: "some tasks only, with variables"},
			{Term: "volant playbook -i inventory site.yml --list-tasks", Text: "what would run"},
			{Term: "volant playbook -i inventory site.yml --metrics-file /var/lib/node_exporter/volant.prom", Text: "leave metrics for a collector"},
		},
		See: []string{"volant adhoc", "volant check", "volant inventory", "volant vault"},
	},
	"volant runs": {
		Summary: "what was run, where, and what came of it",
		Text: []string{
			"Every run of volant playbook and volant adhoc is on record, with who started it, where, when and from which commit, and how each task ended on each host. Without an action it lists them, the latest first. TASKS DONE is how many tasks are done of a run that can be resumed with volant playbook --resume RUN.",
			"show RUN tells what went wrong and what changed, equal messages once for all their hosts, and where the time went. text RUN prints what the terminal showed. follow shows a run that goes on in another terminal. diff RUN RUN names the tasks that ended otherwise in the second run. host HOST has the last result of each playbook on a host, and since when it is that. events RUN prints the run for programs, rm RUN forgets it, export RUN FILE and import FILE carry it to another machine.",
			"RUN is a run's name, what it begins with, or last. A record has no passwords, vaulted values, variables of -e or results under no_log; texts of less than eight characters are not looked for. What happened on hosts is kept for record_days (90) and up to record_mb (1024), who ran what with which outcome for record_runs_days (400). These settings are in the section [volant] of ansible.cfg; record = no records nothing.",
		},
		Environment: configEnvironment, Files: runFiles, Exit: plainExit[:3],
		Examples: []manual.Item{
			{Term: "volant runs --since 1d --failed", Text: "what went wrong last night?"},
			{Term: "volant runs show last", Text: "why?"},
			{Term: "volant runs host web7", Text: "how is this host, and since when?"},
			{Term: "volant runs --group payment --changed --since 2026-03-01 --until 2026-04-01 --csv", Text: "who changed what there in March?"},
			{Term: "volant runs diff 20260102-03 last", Text: "what is different today?"},
		},
		See: []string{"volant playbook"},
	},
	"volant serve": {
		Summary: "show runs and hosts in a browser",
		Text: []string{
			"Shows in a browser what was run, on which hosts, what came of it, and how each host is now. Runs of this user on this machine are there at once. It ends with Ctrl-C or SIGTERM.",
			"backup FILE writes everything that the server keeps into one encrypted file, while the server runs. restore FILE makes a new data directory of it. reindex rebuilds the index of the records and repairs a damaged SQLite database; stop the server first. import FILE adds records that volant runs export wrote, and replaces copies that are cut off or damaged.",
			"export FILE writes the database and all records into one file, from SQLite or PostgreSQL. import FILE loads that file into an empty database of either kind; see docs/database.md.",
			"Who has access decides who else has, in the browser. admin NAME is the way back in where no administrator can log in any more: it prints a link with which NAME chooses a password and is one. The server may run meanwhile.",
			"Several servers can share a PostgreSQL database. servers lists them. drain lets this server, or the one that is named, finish its runs and start no others; it returns when none is left. undrain reverses that. shut-out NAME ends another server for good and revokes its keys on the hosts.",
			"Settings are in the file server.yml in the data directory; docs/server.md lists them. Options count more.",
		},
		Environment: configEnvironment,
		Files: append([]manual.Item{
			{Term: "~/.local/state/volant/", Text: "The data directory, unless --dir names another: server.yml, volant.db, records/."},
		}, configFiles...),
		Exit: plainExit,
		Examples: []manual.Item{
			{Term: "volant serve", Text: "on http://127.0.0.1:8440/, for this machine alone"},
			{Term: "volant serve --listen 0.0.0.0:443 --certificate /etc/ssl/volant.pem --key /etc/ssl/volant.key", Text: "for others, too"},
			{Term: "volant serve backup /mnt/backup/volant.age --passphrase-file /root/passphrase", Text: "every night"},
			{Term: "volant serve restore /mnt/backup/volant.age --dir /srv/volant", Text: "on a new machine"},
			{Term: "volant serve export /var/tmp/volant.export", Text: "to move between SQLite and PostgreSQL; import loads it"},
			{Term: "volant serve servers", Text: "list the servers that share the database"},
			{Term: "volant serve drain", Text: "finish this server's runs, and start none until undrain"},
			{Term: "volant serve shut-out ctl2:8440", Text: "remove another server for good"},
		},
		See: []string{"volant runs"},
	},
	"volant adhoc": {
		Summary: "run one task, as ansible does",
		Text: []string{
			"Runs one module or action on the hosts that a pattern matches, and shows each host's result.",
		},
		Environment: configEnvironment, Files: runFiles, Exit: runExit,
		Examples: []manual.Item{
			{Term: "volant adhoc all -i inventory -m ping", Text: "is every host there?"},
			{Term: "volant adhoc web -i inventory -b -m service -a 'name=nginx state=restarted'", Text: "restart a service as root"},
			{Term: "volant adhoc all -i inventory -a 'uptime' -o", Text: "a command, one line of output a host"},
			{Term: "volant adhoc localhost -m debug -a 'msg={{ 6 * 7 }}'", Text: "try a template"},
		},
		See: []string{"volant playbook", "volant doc"},
	},
	"volant console": {
		Summary: "run one task after another, as ansible-console does",
		Text: []string{
			"Reads commands from the terminal or from standard input, and runs each on the hosts that the last cd chose: a module with its arguments, or a command line for the hosts' shell. The inventory is read and passwords are asked for once. help lists the commands of the console, such as cd, list, become, check and forks.",
			"The first interrupt ends the task that runs and not the console. Each task is on record as one of volant adhoc.",
		},
		Environment: configEnvironment, Files: runFiles, Exit: []manual.Item{{Term: "0", Text: "The console was left, however its tasks ended."}, runExit[1], plainExit[2], runExit[3], runExit[4]},
		Examples: []manual.Item{
			{Term: "volant console -i inventory web", Text: "begin with a group"},
			{Term: "echo 'service name=nginx state=restarted' | volant console -i inventory -b web", Text: "from a pipe"},
		},
		See: []string{"volant adhoc"},
	},
	"volant pull": {
		Summary: "fetch a repository and run its playbook on this machine, as ansible-pull does",
		Text: []string{
			"Fetches the repository with git, then runs a playbook of it on this machine, in the directory of the repository: its ansible.cfg counts. Options, texts and exit codes are those of ansible-pull. Fetching takes the program git, and no Python.",
			"The playbook is the one that is named, else HOST.yml with the full name of this host, HOST.yml with its short name, or local.yml.",
		},
		Environment: configEnvironment, Files: append([]manual.Item{{Term: "~/.ansible/pull/HOST/", Text: "Where the repository is checked out, unless --directory names another place."}}, runFiles...), Exit: runExit,
		Examples: []manual.Item{
			{Term: "volant pull -U https://git.example.com/infra.git", Text: "from cron or a timer"},
			{Term: "volant pull -U https://git.example.com/infra.git -C stable -o -s 300", Text: "only when the branch has moved, spread over five minutes"},
			{Term: "volant pull -U https://git.example.com/infra.git --report https://volant.example.com", Text: "and show the run on a server"},
		},
		See: []string{"volant playbook"},
	},
	"volant ask": {
		Summary: "ask all hosts at once: versions, facts, units, files",
		Text: []string{
			"Puts one question to all hosts of an inventory, and shows them by their answers. The agents answer without Python, in one round trip; a host without an agent gets one. Nothing is changed.",
			"A question names a package, or begins with package, kernel, fact, unit or file, and may go on with older than, newer than, at least, at most, is, is not, contains, is there or is missing. Several are joined by and. Versions are compared as the host's own package manager does it; a part that the question leaves out, such as the revision, does not count.",
			"Files and units are read as the user of the login; --become reads what only root may.",
		},
		Environment: configEnvironment, Files: configFiles,
		Exit: []manual.Item{
			{Term: "0", Text: "All hosts answered."},
			{Term: "2", Text: "The command line or the question is wrong."},
			{Term: "4", Text: "Some hosts did not answer, or could not tell."},
		},
		Examples: []manual.Item{
			{Term: "volant ask -i inventory 'openssl older than 3.0.16'", Text: "who still needs the update?"},
			{Term: "volant ask -i inventory 'runs kernel 6.1 and unit nginx is active'", Text: "two things at once"},
			{Term: "volant ask -i inventory --hosts 'openssl older than 3.0.16' > old", Text: "a list for the next run"},
			{Term: "volant playbook -i inventory --limit @old patch.yml", Text: "the next run"},
			{Term: "volant ask -i inventory -b 'file /etc/ssh/sshd_config'", Text: "is it the same everywhere?"},
		},
		See: []string{"volant adhoc", "volant playbook"},
	},
	"volant inventory": {
		Summary: "show the inventory, as ansible-inventory does",
		Text: []string{
			"Shows hosts, groups and variables as the other commands see them, from inventory files, directories, scripts and plugins with group_vars and host_vars.",
		},
		Environment: configEnvironment, Files: configFiles,
		Exit: append(append([]manual.Item{}, plainExit[:3]...), manual.Item{Term: "4", Text: "The inventory could not be parsed."}, plainExit[3]),
		Examples: []manual.Item{
			{Term: "volant inventory -i inventory --graph --vars", Text: "the tree of groups, with variables"},
			{Term: "volant inventory -i inventory --host web1 -y", Text: "the variables of one host, as YAML"},
			{Term: "volant inventory -i inventory --list --export --output all.json", Text: "everything, to be used as an inventory elsewhere"},
		},
		See: []string{"volant playbook"},
	},
	"volant vault": {
		Summary: "encrypt and decrypt, as ansible-vault does",
		Text: []string{
			"Works on files and strings in the format $ANSIBLE_VAULT;1.1 and 1.2 (AES256). Passwords come from --vault-password-file, --vault-id LABEL@FILE (a file that can be executed is run), the configuration, or a question.",
			"What stands in an option is seen by whoever may list processes: leave strings to standard input or --prompt.",
		},
		Environment: append([]manual.Item{
			{Term: "EDITOR", Text: "The editor of create and edit, unless the setting EDITOR of the configuration says otherwise. Default: vi."},
			{Term: "ANSIBLE_VAULT_PASSWORD_FILE", Text: "A password file."},
			{Term: "ANSIBLE_VAULT_IDENTITY_LIST", Text: "Vault identities, as several --vault-id."},
		}, configEnvironment...),
		Files: configFiles, Exit: plainExit,
		Examples: []manual.Item{
			{Term: "volant vault encrypt --vault-id prod@~/.vault-prod group_vars/prod/secrets.yml", Text: "encrypt a file where it is"},
			{Term: "volant vault encrypt_string --vault-password-file ~/.vault --stdin-name db_password", Text: "a value to paste into a variables file"},
			{Term: "volant vault view secrets.yml", Text: "read it"},
			{Term: "volant vault rekey --new-vault-password-file ~/.vault-new secrets.yml", Text: "change the password"},
		},
		See: []string{"volant playbook"},
	},
	"volant config": {
		Summary: "show the configuration, as ansible-config does",
		Text: []string{
			"dump shows every setting with its value and where it came from; validate finds entries of the file or variables of the environment that no setting has.",
		},
		Environment: append([]manual.Item{{Term: "PAGER", Text: "What long output is shown with on a terminal."}}, configEnvironment...),
		Files:       configFiles, Exit: plainExit,
		Examples: []manual.Item{
			{Term: "volant config dump --only-changed", Text: "what this project sets"},
			{Term: "volant config dump --type become sudo", Text: "the options of one plugin"},
			{Term: "volant config init --disabled > ansible.cfg", Text: "start a file, everything commented out"},
		},
	},
	"volant doc": {
		Summary: "show the documentation of modules and plugins, as ansible-doc does",
		Text: []string{
			"Reads the documentation of the installed ansible-core and collections and of library directories, with its fragments. A module beside the playbook (library/) is found with --playbook-dir.",
		},
		Environment: configEnvironment, Files: configFiles, Exit: plainExit,
		Examples: []manual.Item{
			{Term: "volant doc copy", Text: "a module"},
			{Term: "volant doc -s lineinfile", Text: "a task to fill in"},
			{Term: "volant doc -t lookup file", Text: "a plugin of another type"},
			{Term: "volant doc -l ansible.builtin", Text: "the modules of a collection"},
			{Term: "volant doc -t filter combine --json", Text: "for a program"},
		},
		See: []string{"volant adhoc", "volant check"},
	},
	"volant check": {
		Summary: "say whether a project will run here",
		Text: []string{
			"Loads every playbook of a directory (or the playbooks named) with its roles and includes, without connecting to anything, and reports what would keep it from running: files that do not load, names that stand for nothing, missing roles and collections, Python plugins of kinds that Volant does not load, conditions that are no booleans, and, per module, how it will run: by native code, by Python, or on the controller.",
			"The inventory is not needed. What depends on values known at run time only is not judged.",
		},
		Environment: configEnvironment, Files: configFiles,
		Exit: []manual.Item{
			{Term: "0", Text: "Everything will run, warnings aside."},
			{Term: "2", Text: "The command line is wrong."},
			{Term: "4", Text: "Something cannot run, or does not load."},
			{Term: "5", Text: "The directory has no playbook and no role, or the configuration is invalid."},
		},
		Examples: []manual.Item{
			{Term: "volant check .", Text: "the project of the current directory"},
			{Term: "volant check --json ~/infra | jq .problems", Text: "for a program"},
			{Term: "volant check site.yml upgrade.yml", Text: "some playbooks only"},
		},
		See: []string{"volant playbook", "volant setup"},
	},
	"volant bench": {
		Summary: "compare with ansible-core",
		Text: []string{
			"Runs one playbook on one inventory with Volant and with ansible-core (pipelining on and off; Mitogen where it is installed), each once untimed and then --runs times, compares the recaps, and prints medians and ratios.",
			"The hosts should be converged before, so that every run does the same.",
		},
		Environment: configEnvironment,
		Exit: []manual.Item{
			{Term: "0", Text: "All runs ended with the same recap."},
			{Term: "1", Text: "A run could not be made, or the recaps differ."},
			{Term: "2", Text: "The command line is wrong."},
		},
		Examples: []manual.Item{
			{Term: "volant bench -i inventory site.yml --runs 5 --json bench.json", Text: "five timed runs of each, kept as JSON"},
			{Term: "volant bench -i inventory site.yml --only volant,pipelining --arg=--limit=web", Text: "two contenders, some hosts"},
		},
	},
	"volant shims": {
		Summary: "write links named as ansible-core's commands",
		Text: []string{
			"Writes links named as ansible-core's commands into a directory. They run Volant, but for ansible-galaxy and ansible-test, which start those of the ansible-core that Volant found. Whoever has it first on PATH runs Volant by the old names. Links are replaced; a file that is no link is left alone and ends the command.",
		},
		Exit:     plainExit[:3],
		Examples: []manual.Item{{Term: "volant shims ~/volant-bin && PATH=~/volant-bin:$PATH ansible-playbook site.yml", Text: "use them"}},
	},
	"volant setup": {
		Summary: "install ansible-core for Volant alone",
		Text: []string{
			"Makes a Python virtual environment and installs there, with pip, the ansible-core whose modules Volant uses for what it does not do natively. Without one, runs begin with a warning, or on a terminal with the offer to install it; what only a Python module does is refused or fails. Not needed where ansible-core is installed: VOLANT_ANSIBLE_CORE, ansible_core in the section [volant] of ansible.cfg, the ansible on PATH and python3's packages are looked at before.",
			"For machines without internet, --bundle writes one archive with volant, the wheels of ansible-core for Python 3.11 to 3.13 and the collections that a requirements file names. Unpacked there, --wheels installs all of it and fetches nothing. The machines need the same architecture.",
		},
		Environment: configEnvironment,
		Files: []manual.Item{
			{Term: "~/.local/share/volant/ansible-core/", Text: "The environment of one user. XDG_DATA_HOME moves it."},
			{Term: "/var/lib/volant/ansible-core/", Text: "The environment root makes, for every user."},
		},
		Exit: plainExit[:3],
		Examples: []manual.Item{
			{Term: "volant setup", Text: "from the package index that pip uses"},
			{Term: "volant setup --bundle site.tar.gz -r requirements.yml", Text: "pack all that a machine without internet needs"},
			{Term: "volant setup --wheels site", Text: "install there, from the unpacked archive"},
		},
	},
	"volant completion": {
		Summary: "write completions for a shell",
		Text:    []string{"Writes a script that teaches bash, zsh or fish the commands and options of volant and of the links that volant shims writes."},
		Exit:    plainExit[:3],
		Examples: []manual.Item{
			{Term: `source <(volant completion bash)`, Text: "bash, for this session; in ~/.bashrc for all"},
			{Term: `volant completion zsh > "${fpath[1]}/_volant"`, Text: "zsh"},
			{Term: `volant completion fish > ~/.config/fish/completions/volant.fish`, Text: "fish"},
		},
	},
}
