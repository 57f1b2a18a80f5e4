// Package setupcmd implements volant setup, galaxy and shims.
package setupcmd

import (
	"volant/controller/cli"
	"volant/internal/manual"
)

// Command is volant setup.
var Command = &cli.Command{
	Run: setupMain,
	Page: manual.Page{
		Summary: "install a private copy of ansible-core",
		Text: []string{
			"Creates a Python virtual environment and installs ansible-core in it with pip. Volant uses ansible-core's modules for everything that it does not implement natively. Without ansible-core, tasks that need a Python module are refused or fail, and each run prints a warning or, on a terminal, offers to install it.",
			"You do not need this command if ansible-core is already installed. Volant first checks VOLANT_ANSIBLE_CORE, ansible_core in the [volant] section of ansible.cfg, the ansible on PATH and the packages of python3.",
			"It installs the newest patch release of 2.19, or of the series that --core names. 2.19 needs Python 3.11 or newer, 2.20 and 2.21 need 3.12, and 2.22 needs 3.13. A suitable Python is searched for on PATH and in pyenv. An existing environment is replaced only after the new one is complete. Its collections are copied, and Python packages that were added to it are installed again.",
			"For offline machines, --bundle creates an archive that contains volant, the ansible-core wheels for each supported Python version, and the collections in a requirements file. The output and SYSTEMS.txt in the archive state which systems it fits. Unpack it on one of them and use --wheels, which installs the archived versions without network access, root or python3-venv.",
		},
		Environment: cli.ConfigEnvironment,
		Files: []manual.Item{
			{Term: "~/.local/share/volant/ansible-core/", Text: "A user's environment. Set XDG_DATA_HOME to change the location."},
			{Term: "/var/lib/volant/ansible-core/", Text: "The environment that root installs for all users."},
		},
		Exit: cli.PlainExit[:3],
		Examples: []manual.Item{
			{Term: "volant setup", Text: "install from pip's package index"},
			{Term: "volant setup --core latest", Text: "switch to the newest version that Volant supports"},
			{Term: "volant setup --bundle site.tar.gz -r requirements.yml", Text: "create an archive for offline installation"},
			{Term: "volant setup --wheels site", Text: "install from the unpacked archive"},
		},
	},
}

// GalaxyCommand is volant galaxy.
var GalaxyCommand = &cli.Command{
	Run: galaxyMain,
	Page: manual.Page{
		Summary:  "install collections and roles with ansible-galaxy",
		Text:     []string{"Runs the ansible-galaxy of the ansible-core that Volant uses, which need not be on PATH. It receives all arguments, and its exit code is that of this command. For its own help, run volant galaxy collection --help or volant galaxy role --help."},
		Exit:     cli.PlainExit[:3],
		Examples: []manual.Item{{Term: "volant galaxy collection install community.general", Text: "install a collection"}, {Term: "volant galaxy install -r requirements.yml", Text: "install the collections and roles of a project"}},
	},
}

// ShimsCommand is volant shims.
var ShimsCommand = &cli.Command{
	Run: shimsMain,
	Page: manual.Page{
		Summary: "create links with the names of ansible-core's commands",
		Text: []string{
			"Creates symbolic links with the names of ansible-core's commands in a directory. Put the directory first on PATH to run Volant under those names. ansible-galaxy and ansible-test run the programs of the installed ansible-core instead. Existing links are replaced. If any other file has one of the names, the command fails and leaves that file unchanged.",
		},
		Exit:     cli.PlainExit[:3],
		Examples: []manual.Item{{Term: "volant shims ~/volant-bin && PATH=~/volant-bin:$PATH ansible-playbook site.yml", Text: "create the links and run a playbook through them"}},
	},
}
