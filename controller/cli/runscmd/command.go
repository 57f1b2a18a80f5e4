// Package runscmd implements volant runs.
package runscmd

import (
	"volant/controller/cli"
	"volant/internal/manual"
)

// Command is volant runs.
var Command = &cli.Command{
	Run: runsMain,
	Page: manual.Page{
		Summary: "list and inspect recorded runs",
		Text: []string{
			"Every run of volant playbook and volant adhoc is recorded with its user, directory, start time, commit and the result of each task on each host. Without an action, this command lists the runs, newest first. For a run that can be resumed with volant playbook --resume RUN, TASKS DONE is the number of completed tasks. The state \"broken off\" means that the controller exited before the run finished.",
			"show RUN summarizes failures, changes and timing, and groups hosts with identical messages. changes RUN lists what the run changed on each host, and whether volant undo can reverse it. Both summarize the files of a directory, unless -v is given. log RUN (alias: text) prints the run's terminal output. follow streams a run that is in progress in another terminal. diff RUN RUN lists the tasks whose results differ. host HOST shows the latest result of each playbook on a host, and when that result first occurred. events RUN prints machine-readable events. rm RUN deletes a run. export RUN FILE and import FILE transfer a run to another machine.",
			"RUN is a run ID, a prefix of one, or last. Records exclude passwords, vaulted values, -e variables and no_log results; values shorter than eight characters are not masked. Task results are kept for record_days (90), up to record_mb (1024) in total. Run summaries are kept for record_runs_days (400). These settings are in the [volant] section of ansible.cfg, where record = no disables recording.",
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
	Common: map[string][]string{
		"": {"--json", "--remove"},
	},
}
