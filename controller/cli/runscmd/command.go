// Package runscmd implements volant runs.
package runscmd

import (
	"volant/controller/cli"
	"volant/internal/manual"
)

const (
	filters = "group user playbook failed changed since until max-count json"
	runText = "RUN is a run ID, a prefix of one, or last."
)

// Command is volant runs.
var Command = &cli.Command{
	Run: runsMain,
	Page: manual.Page{
		Summary: "list and inspect recorded runs",
		Text: []string{
			"Every run of volant playbook and volant adhoc is recorded with its user, directory, start time, commit and the result of each task on each host. Without an action, this command lists the runs, newest first. A RUN in place of the action is shown.",
			"Records exclude passwords, vaulted values, -e variables and no_log results, and the details of tasks that use a secret which is short or transformed. Task results are kept for record_days (90), up to record_mb (1024) in total. Run summaries are kept for record_runs_days (400). These settings are in the [volant] section of ansible.cfg, where record = no disables recording.",
		},
		Actions: []manual.Action{
			{Name: "list", Aliases: []string{""}, Options: filters + " host csv on job status", Summary: "list the runs, newest first (the default)", Text: "For a run that can be resumed with volant playbook --resume RUN, TASKS DONE is the number of completed tasks. The state \"broken off\" means that the controller exited before the run finished."},
			{Name: "show", Args: "RUN", Options: "grouped json on", Summary: "summarize a run's failures, changes and timing", Text: "Groups hosts with identical messages, and summarizes the files of a directory unless -v is given. " + runText},
			{Name: "changes", Args: "RUN", Options: "host group json on", Summary: "list what a run changed on each host", Text: "Also shows whether volant undo can reverse each change. Summarizes the files of a directory unless -v is given. " + runText},
			{Name: "log", Aliases: []string{"text"}, Args: "RUN", Options: "grouped on", Summary: "print a run's terminal output", Text: runText + " Alias: text."},
			{Name: "follow", Args: "[RUN]", Options: "grouped on", Summary: "stream a run that is in progress", Text: runText + " Default: last."},
			{Name: "diff", Args: "RUN RUN", Options: "json on", Summary: "list the tasks whose results differ in two runs", Text: runText},
			{Name: "host", Args: "HOST", Options: filters, Summary: "show each playbook's latest result on a host", Text: "Also shows when that result first occurred."},
			{Name: "events", Args: "RUN", Options: "format", Summary: "print a run's machine-readable events", Text: runText},
			{Name: "cancel", Args: "RUN", Options: "on json", Summary: "interrupt a run of a server", Text: "Requires --on and the whole run ID."},
			{Name: "rerun", Args: "RUN", Options: "on failed unfinished host check extra-vars ignore-windows reason json", Summary: "request a run of a server again", Text: "Requires --on and the whole run ID. Prints the request, and does not wait for it."},
			{Name: "apply", Args: "RUN", Options: "on host previewed-revision extra-vars ignore-windows reason json", Summary: "request exactly what a check of a server has previewed", Text: "Requires --on and the whole run ID. Runs nothing if the project, the inventory or a secret has changed since the check. Give secret prompts again with -e. Prints the request, and does not wait for it."},
			{Name: "rm", Args: "RUN...", Options: "remove", Summary: "delete runs", Text: runText},
			{Name: "export", Args: "RUN FILE", Summary: "write a run to a file, for another machine", Text: runText},
			{Name: "import", Args: "FILE...", Summary: "add runs that were exported"},
		},
		Environment: cli.ConfigEnvironment, Files: cli.RunFiles, Exit: cli.PlainExit[:3],
		Examples: []manual.Item{
			{Term: "volant runs --since 1d --failed", Text: "list the failed runs of the last day"},
			{Term: "volant runs show last", Text: "summarize the latest run"},
			{Term: "volant runs changes last --host web7", Text: "list what the latest run changed on a host"},
			{Term: "volant runs host web7", Text: "show the latest results of a host"},
			{Term: "volant runs --group payment --changed --since 2026-03-01 --until 2026-04-01 --csv", Text: "export the runs that changed a group in March"},
			{Term: "volant runs diff 20260102-03 last", Text: "compare two runs"},
		},
		See: []string{"volant playbook"},
	},
	Common: map[string][]string{"": {"--host", "--failed", "--changed", "--since", "--max-count", "--json"}},
}
