// Package undocmd implements volant undo and volant blame.
package undocmd

import (
	"slices"

	"volant/controller/cli"
	"volant/internal/manual"
)

// Command is volant undo.
var Command = &cli.Command{
	Run: undoMain,
	Page: manual.Page{
		Summary: "reverse the changes of a recorded run",
		Text: []string{
			"Restores everything that a run recorded on a host, from the undo data that the agents keep, and restarts the services that ran with the run's files. Each host ends as undone, partly undone, left alone, not undoable or failed. docs/reference/undo.md has the rules.",
			"A host is left alone if something has changed since, a change cannot be reversed and the host is healthy, something newer depends on the run, newer data would be hidden, or a revoked credential would return. The output says why, and has the command that goes ahead: --override, or --keep for an item that is to stay as it is. Credentials return only with --restore-credentials.",
			"RUN is a run ID, a prefix of one, last, or the path of a record file. last is the latest run other than check runs and undos that were partial, had a limit or changed nothing. Failed and interrupted runs can be undone. An undo is itself a recorded run that can be undone.",
			"RUN-revert stands for the revert of a run that had --revert-on-lockout. Undoing it applies the run's changes again. Those that may lock you out need --restore-credentials, and a host reverts them once more unless a new login succeeds.",
			"The run's directory, configuration file, inventory, logins and become users are used, unless options override them. Records have no secrets, so passwords and -e values must be given again.",
			"Hosts are undone in the run's batches, in reverse, and a failed batch stops the rest. Packages are removed and keep their data, unless --purge is given.",
			"A host is mixed if the effects of a command stay or a used port may close. --exact leaves mixed hosts alone. If an undo breaks a service, the run's state is put back and the host fails.",
			"The run's playbooks drain, verify and undrain run around the undo of each batch, unless options replace them or leave them out. Only hosts that will change are drained, and a host that fails stays drained.",
			"When you type the command in a terminal, it shows the run and a preview, and asks for confirmation, separately for mixed hosts. It never asks in a script or a pipe, and then undoes both groups.",
		},
		Environment: append(slices.Clone(cli.ConfigEnvironment), manual.Item{Term: cli.UndoYesVariable, Text: "With 1, true, yes or on, do not ask for confirmation, like --yes."}),
		Files:       cli.RunFiles,
		Exit: []manual.Item{
			{Term: "0", Text: "Every selected host was fully undone, or would be with --check, or the run changed nothing."},
			{Term: "1", Text: "A fatal error, such as a run that was not found or is still in progress, or a limit or --keep that matches nothing; or the confirmation was declined."},
			{Term: "2", Text: "A host was not fully undone, or the command line is invalid."},
			{Term: "4", Text: "A host was unreachable, or a file could not be parsed."},
			cli.RunExit[4], cli.RunExit[5], cli.RunExit[6],
		},
		Examples: []manual.Item{
			{Term: "volant undo last --check --diff", Text: "preview the undo of the latest run"},
			{Term: "volant undo last", Text: "undo the latest run"},
			{Term: "volant undo 20260102-03 --keep /etc/hosts", Text: "undo a run, except for one file"},
			{Term: "volant undo 20260102-03 --override --limit web2", Text: "undo a host that was left alone"},
			{Term: "volant undo 20260102-03 --limit web1 -K", Text: "undo a run on one host, with a become password"},
		},
		See: []string{"volant runs", "volant blame"},
	},
	Common: map[string][]string{
		"": {"--check", "--diff", "--yes", "--override", "--keep", "--exact", "--limit", "--json", "--restore-credentials", "--run-handlers", "--purge", "--no-verify", "--no-drain", "--extra-vars", "--ask-become-pass", "--ask-vault-password", "--verbose"},
	},
}

// BlameCommand is volant blame.
var BlameCommand = &cli.Command{
	Run: blameMain,
	Page: manual.Page{
		Summary: "show which run last changed a file on a host",
		Text: []string{
			"Shows the run, time, task, commit and user of the last change that Volant made to a file, and whether the file has changed since. The answer comes from the undo data on the host, so it covers the runs of all controllers within undo_max_age. The agent is installed where it is missing; nothing else is changed.",
			"Each user has a separate store. This command reads those of the login user, of the configured become user, and of the become users that recorded runs had on the host. Without -i, it uses the inventory and options of the last recorded run with that host.",
		},
		Environment: cli.ConfigEnvironment, Files: cli.RunFiles,
		Exit: []manual.Item{
			{Term: "0", Text: "A change of the file was found."},
			{Term: "1", Text: "No change of the file is known, or the command failed."},
			{Term: "2", Text: "Invalid command line."},
			{Term: "4", Text: "The host was unreachable."},
		},
		Examples: []manual.Item{
			{Term: "volant blame web1 /etc/nginx/nginx.conf", Text: "find the run that last changed a file"},
			{Term: "volant blame -i inventory -b --json web1 /etc/motd", Text: "include root's store, and print JSON"},
		},
		See: []string{"volant undo", "volant runs"},
	},
	Common: map[string][]string{
		"": {"--inventory", "--json", "--become", "--ask-become-pass", "--user", "--verbose"},
	},
}
