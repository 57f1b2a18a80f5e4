// Package clientcmd implements volant login and the commands that call the API of a server, such as
// jobs, requests, hosts and findings.
package clientcmd

import (
	"volant/controller/cli"
	"volant/internal/manual"
)

const (
	tokenText      = "Log in first with volant login."
	listFlags      = "on json job status max-count"
	actionFlags    = "on json reason stage"
	showsAfterward = "Shows the pipeline afterward, and does not wait for it."
)

// JobsCommand is volant jobs.
var JobsCommand = &cli.Command{
	Run: jobsMain,
	Page: manual.Page{
		Summary: "list and control the jobs of a server",
		Text:    []string{"Lists the jobs that you may view. APPROVAL is the team that approves a job's runs. Start one with volant playbook --on default PROJECT/JOB. " + tokenText},
		Actions: []manual.Action{
			{Name: "list", Aliases: []string{""}, Options: "on json project", Summary: "list the jobs (the default)"},
			{Name: "show", Args: "PROJECT/JOB", Options: "on json", Summary: "show a job's prompts, schedules and failures"},
			{Name: "convergence", Args: "PROJECT/JOB", Options: "on json", Summary: "list the convergence of each host"},
			{Name: "remediations", Args: "PROJECT/JOB", Options: "on json", Summary: "list the pending automatic repairs and the stops"},
			{Name: "pause", Args: "PROJECT/JOB", Options: "on json schedule reason", Summary: "pause a schedule"},
			{Name: "resume", Args: "PROJECT/JOB", Options: "on json schedule convergence remediation host reason", Summary: "resume a schedule, convergence or remediation"},
			{Name: "confirm", Args: "PROJECT/JOB", Options: "on json reason", Summary: "confirm the release of a job after a restore", Text: "Convergence, remediation, schedules, pushes and alerts then change its hosts again. It requires the right to approve the job."},
		},
		Environment: cli.ConfigEnvironment, Exit: cli.PlainExit,
		Examples: []manual.Item{{Term: "volant jobs --project infra", Text: "list the jobs of a project"}},
		See:      []string{"volant playbook", "volant requests"},
	},
	Common: map[string][]string{"": {"--on", "--json", "--project"}},
}

// RequestsCommand is volant requests.
var RequestsCommand = &cli.Command{
	Run: requestsMain,
	Page: manual.Page{
		Summary: "list, approve and reject requests on a server",
		Text:    []string{"A request is a run that a user or a trigger has asked a server for. " + tokenText},
		Actions: []manual.Action{
			{Name: "list", Aliases: []string{""}, Options: listFlags, Summary: "list the newest requests (the default)"},
			{Name: "show", Args: "ID", Options: "on json", Summary: "show what a request runs, and its digest", Text: "Includes its plan while it awaits approval, except with --json."},
			{Name: "approve", Args: "ID", Options: "on json digest", Summary: "approve a request", Text: "On a terminal, it shows the request and asks for confirmation. Otherwise, and with --json, it requires the digest that volant requests show printed. The server accepts the approval only for the request as it was shown. To approve a manual gate or the undo of a pipeline, use volant pipeline approve."},
			{Name: "preview", Args: "ID", Options: "on json", Summary: "request a check of a request that awaits approval", Text: "Once it has finished, volant requests show has its changes."},
			{Name: "reject", Args: "ID", Options: "on json reason", Summary: "reject a request"},
			{Name: "cancel", Args: "ID", Options: "on json", Summary: "cancel a request, or interrupt its run"},
		},
		Environment: cli.ConfigEnvironment, Exit: cli.PlainExit,
		Examples: []manual.Item{
			{Term: "volant requests --status awaiting_approval", Text: "list the requests that await approval"},
			{Term: "volant requests approve 57", Text: "review a request and approve it"},
		},
		See: []string{"volant jobs", "volant pipeline"},
	},
}

// PipelineCommand is volant pipeline.
var PipelineCommand = &cli.Command{
	Run: pipelineMain,
	Page: manual.Page{
		Summary: "inspect and control rollouts, steps and slices on a server",
		Text:    []string{"A pipeline is a server's run of a job with rollout, steps or slices. Start one with volant playbook --on default PROJECT/JOB. Its ID is that of its request. " + tokenText},
		Actions: []manual.Action{
			{Name: "list", Options: listFlags, Summary: "list the newest pipelines"},
			{Name: "show", Args: "ID", Options: "on json", Summary: "show the stages, runs and gates of a pipeline"},
			{Name: "pause", Args: "ID", Options: actionFlags, Summary: "let running stages finish and start no others", Text: showsAfterward},
			{Name: "resume", Args: "ID", Options: actionFlags, Summary: "continue a paused or halted pipeline", Text: "Repeats what failed or was inconclusive. " + showsAfterward},
			{Name: "skip", Args: "ID", Options: actionFlags, Summary: "continue past a gate that did not pass", Text: "Requires --reason. " + showsAfterward},
			{Name: "cancel", Args: "ID", Options: actionFlags, Summary: "end a pipeline", Text: showsAfterward},
			{Name: "undo", Args: "ID", Options: actionFlags + " exact yes override keep restore-credentials", Summary: "reverse the runs of a pipeline", Text: "When you type the command in a terminal, it asks whether to undo mixed hosts too. " + showsAfterward},
			{Name: "approve", Args: "ID", Options: actionFlags, Summary: "approve a manual gate or an undo", Text: "In a job with approve, an undo waits for a second user. " + showsAfterward},
			{Name: "reject", Args: "ID", Options: actionFlags, Summary: "reject a manual gate or an undo", Text: showsAfterward},
		},
		Environment: cli.ConfigEnvironment, Exit: cli.PlainExit,
		Examples: []manual.Item{
			{Term: "volant pipeline list --status halted", Text: "list the halted rollouts"},
			{Term: "volant pipeline show 57 --json", Text: "print a pipeline with the values of its gates"},
			{Term: "volant pipeline undo 57 --reason 'error rate'", Text: "undo the waves of a rollout"},
			{Term: "volant pipeline undo 57 --override", Text: "also undo the hosts that were left alone"},
		},
		See: []string{"volant playbook", "volant requests", "volant serve"},
	},
}
