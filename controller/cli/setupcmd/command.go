// Package setupcmd implements volant setup and shims.
package setupcmd

import (
	"volant/controller/cli"
	"volant/internal/manual"
)

// Command is volant setup.
var Command = &cli.Command{
	Run: setupMain,
	Page: manual.Page{
		Summary: "install ansible-core for Volant alone",
		Text: []string{
			"Makes a Python virtual environment and installs there, with pip, the ansible-core whose modules Volant uses for what it does not do natively. Without one, runs begin with a warning, or on a terminal with the offer to install it; what only a Python module does is refused or fails. Not needed where ansible-core is installed: VOLANT_ANSIBLE_CORE, ansible_core in the section [volant] of ansible.cfg, the ansible on PATH and python3's packages are looked at before.",
			"It installs the newest patch release of 2.19, or of the series that --core names. 2.19 needs Python 3.11 or newer, 2.20 and 2.21 need 3.12, and 2.22 needs 3.13. A suitable Python is searched for on PATH and in pyenv. An existing environment is replaced only after the new one is complete. Its collections are copied, and Python packages that were added to it are installed again.",
			"For machines without internet, --bundle writes one archive with volant, the wheels of ansible-core for each Python that it supports and the collections that a requirements file names. Unpacked there, --wheels installs all of it, in the archive's version, and fetches nothing. The machines need the same architecture.",
		},
		Environment: cli.ConfigEnvironment,
		Files: []manual.Item{
			{Term: "~/.local/share/volant/ansible-core/", Text: "The environment of one user. XDG_DATA_HOME moves it."},
			{Term: "/var/lib/volant/ansible-core/", Text: "The environment root makes, for every user."},
		},
		Exit: cli.PlainExit[:3],
		Examples: []manual.Item{
			{Term: "volant setup", Text: "from the package index that pip uses"},
			{Term: "volant setup --core latest", Text: "switch to the newest version that Volant supports"},
			{Term: "volant setup --bundle site.tar.gz -r requirements.yml", Text: "pack all that a machine without internet needs"},
			{Term: "volant setup --wheels site", Text: "install there, from the unpacked archive"},
		},
	},
}

// ShimsCommand is volant shims.
var ShimsCommand = &cli.Command{
	Run: shimsMain,
	Page: manual.Page{
		Summary: "write links named as ansible-core's commands",
		Text: []string{
			"Writes links named as ansible-core's commands into a directory. They run Volant, but for ansible-galaxy and ansible-test, which start those of the ansible-core that Volant found. Whoever has it first on PATH runs Volant by the old names. Links are replaced; a file that is no link is left alone and ends the command.",
		},
		Exit:     cli.PlainExit[:3],
		Examples: []manual.Item{{Term: "volant shims ~/volant-bin && PATH=~/volant-bin:$PATH ansible-playbook site.yml", Text: "use them"}},
	},
}
