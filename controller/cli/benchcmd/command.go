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
		Summary: "compare with ansible-core",
		Text: []string{
			"Runs one playbook on one inventory with Volant and with ansible-core (pipelining on and off; Mitogen where it is installed), each once untimed and then --runs times, compares the recaps, and prints medians and ratios.",
			"The hosts should be converged before, so that every run does the same.",
		},
		Environment: cli.ConfigEnvironment,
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
	Common: map[string][]string{
		"": {"--inventory", "--runs", "--only", "--json", "--arg"},
	},
}
