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
		Summary: "what was run, where, and what came of it",
		Text: []string{
			"Every run of volant playbook and volant adhoc is on record, with who started it, where, when and from which commit, and how each task ended on each host. Without an action it lists them, the latest first. TASKS DONE is how many tasks are done of a run that can be resumed with volant playbook --resume RUN.",
			"show RUN tells what went wrong and what changed, equal messages once for all their hosts, and where the time went. text RUN prints what the terminal showed. follow shows a run that goes on in another terminal. diff RUN RUN names the tasks that ended otherwise in the second run. host HOST has the last result of each playbook on a host, and since when it is that. events RUN prints the run for programs, rm RUN forgets it, export RUN FILE and import FILE carry it to another machine.",
			"RUN is a run's name, what it begins with, or last. A record has no passwords, vaulted values, variables of -e or results under no_log; texts of less than eight characters are not looked for. What happened on hosts is kept for record_days (90) and up to record_mb (1024), who ran what with which outcome for record_runs_days (400). These settings are in the section [volant] of ansible.cfg; record = no records nothing.",
		},
		Environment: cli.ConfigEnvironment, Files: cli.RunFiles, Exit: cli.PlainExit[:3],
		Examples: []manual.Item{
			{Term: "volant runs --since 1d --failed", Text: "what went wrong last night?"},
			{Term: "volant runs show last", Text: "why?"},
			{Term: "volant runs host web7", Text: "how is this host, and since when?"},
			{Term: "volant runs --group payment --changed --since 2026-03-01 --until 2026-04-01 --csv", Text: "who changed what there in March?"},
			{Term: "volant runs diff 20260102-03 last", Text: "what is different today?"},
		},
		See: []string{"volant playbook"},
	},
	Common: map[string][]string{
		"": {"--json", "--remove"},
	},
}
