// Package pipelinecmd implements volant pipeline.
package pipelinecmd

import (
	"volant/controller/cli"
	"volant/internal/manual"
)

// Command is volant pipeline.
var Command = &cli.Command{
	Run: pipelineMain,
	Page: manual.Page{
		Summary: "inspect and control rollouts, steps and slices on a server",
		Text: []string{
			"A pipeline is a server's run of a job with rollout, steps or slices. Start one with volant playbook --on URL PROJECT/JOB. Its ID is that of its request. The token is read from the file that report_token_file names.",
			"list shows the newest pipelines, and show the stages, runs and gates of one. pause lets running stages finish and starts no others. resume continues, and repeats what failed or was inconclusive. skip continues past a gate that did not pass, and needs a reason. cancel ends the pipeline. undo reverses its runs. approve and reject decide a manual gate. Each of these shows the pipeline afterward, and does not wait for it.",
		},
		Environment: cli.ConfigEnvironment, Exit: cli.PlainExit[:3],
		Examples: []manual.Item{
			{Term: "volant pipeline list --on https://volant.example.com --status halted", Text: "list the halted rollouts"},
			{Term: "volant pipeline show 57 --on https://volant.example.com --json", Text: "print a pipeline with the values of its gates"},
			{Term: "volant pipeline undo 57 --on https://volant.example.com --reason 'error rate'", Text: "undo the waves of a rollout"},
		},
		See: []string{"volant playbook", "volant serve"},
	},
}
