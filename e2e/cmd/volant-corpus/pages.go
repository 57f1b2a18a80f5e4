package main

import "volant/internal/manual"

// pages is the manual's prose.
var pages = map[string]manual.Page{
	"volant-corpus": {
		Summary: "compare Volant with recorded results of ansible-core",
		Text:    []string{"Renders templates and reports each result that differs from the one recorded with ansible-core."},
		Exit: []manual.Item{
			{Term: "0", Text: "All cases passed."},
			{Term: "1", Text: "At least one case failed."},
			{Term: "2", Text: "The cases could not be read."},
		},
		Examples: []manual.Item{{Term: "volant-corpus templating --base base.json cases.jsonl", Text: "run the cases and print the number passed and failed"}},
	},
}
