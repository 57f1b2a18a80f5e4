// Package benchcmd implements volant bench.
package benchcmd

import (
	"volant/controller/cli"
	"volant/internal/manual"
)

// Command is volant bench.
var Command = &cli.Command{
	Run: benchMain,
	Page: manual.Page{
		Summary: "compare run times with ansible-core",
		Text: []string{
			"Runs a playbook with Volant and with ansible-core: with pipelining, without it, and with Mitogen if it is installed. Each configuration has one warm-up run, followed by --runs timed runs. The command compares the recaps and prints median times and ratios.",
			"Converge the hosts first. Every run, including each warm-up, must end with the same recap, because a change in a warm-up may be a difference between the engines. Equal recaps do not prove equal results.",
			"All runs use the default stdout callback and display ok results, to show whether a task ran. Implicit fact gathering, argument validation and includes do not count as tasks.",
		},
		Environment: cli.ConfigEnvironment,
		Exit: []manual.Item{
			{Term: "0", Text: "Both engines ran tasks, and all runs succeeded with the same recap."},
			{Term: "1", Text: "A run failed, the recaps differ, or nothing was compared: one engine was missing, or no task ran on any host."},
			{Term: "2", Text: "Invalid command line."},
		},
		Examples: []manual.Item{
			{Term: "volant bench -i inventory site.yml --runs 5 --json bench.json", Text: "time five runs of each configuration and save the results"},
			{Term: "volant bench -i inventory site.yml --only volant,pipelining --arg=--limit=web", Text: "compare two configurations on one group"},
		},
	},
	Common: map[string][]string{
		"": {"--inventory", "--runs", "--only", "--json", "--arg"},
	},
}
