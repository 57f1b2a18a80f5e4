package clientcmd

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"volant/controller/cli"
	"volant/controller/server/model"
	"volant/internal/manual"
	"volant/internal/plural"
)

// SearchCommand is volant search.
var SearchCommand = &cli.Command{
	Run: searchMain,
	Page: manual.Page{
		Summary:     "search a server's hosts, runs, results, tasks and packages",
		Text:        []string{"Finds runs by ID, job or commit. Results, tasks and packages need three characters. " + tokenText},
		Environment: cli.ConfigEnvironment, Exit: cli.PlainExit,
		Examples: []manual.Item{{Term: "volant search 'No space left'", Text: "find the runs with an error"}},
		See:      []string{"volant runs", "volant hosts"},
	},
}

// searchResults has the first matches of each kind.
type searchResults struct {
	Jobs, Hosts, Truncated []string
	Runs                   []run
	Findings, Tasks        []taskMatch
	Packages               []model.FoundPackage
}

// taskMatch is a task of a job, or a result of a task.
type taskMatch struct {
	Task, Job, Outcome, Message string

	Run   string `json:"run_id"`
	Hosts int    `json:"host_count"`
	Check bool
}

func searchMain(ctx context.Context, p *cli.Process, args []string) error {
	var opt struct {
		serverOptions
		Text string `arg:"" help:"The text to find."`
	}
	if err := cli.Parse(p, &opt, "", args); err != nil {
		return err
	}
	if strings.TrimSpace(opt.Text) == "" {
		return cli.UsageError("specify the text to find")
	}
	r, err := opt.connect(p)
	if err != nil {
		return err
	}
	return printResult(ctx, r, http.MethodGet, "search?q="+url.QueryEscape(opt.Text), nil, func(found searchResults) error {
		rows := found.rows()
		if len(rows) == 0 {
			return r.printLines("No matches.")
		}
		if len(found.Truncated) > 0 {
			fmt.Fprintln(r.Stderr, "Showing only the first matches of each kind.")
		}
		return printTable(r, rows, "KIND\tNAME\tRUN\tDETAILS", func(row []string) []string { return row })
	})
}

func (found *searchResults) rows() (rows [][]string) {
	for _, name := range found.Jobs {
		rows = append(rows, []string{"Job", name, "-", "-"})
	}
	for _, host := range found.Hosts {
		rows = append(rows, []string{"Host", host, "-", "-"})
	}
	for _, f := range found.Findings {
		if f.Outcome == "changed" && f.Check {
			f.Outcome = "would_change"
		}
		text := label(f.Outcome) + " on " + plural.Count(f.Hosts, "host")
		if f.Message != "" {
			text += ": " + errorLine(f.Message)
		}
		rows = append(rows, []string{"Result", f.Task, f.Run, text})
	}
	for _, t := range found.Tasks {
		rows = append(rows, []string{"Task", t.Task, t.Run, t.Job})
	}
	for _, v := range found.Runs {
		rows = append(rows, []string{"Run", v.name(), v.ID, v.status()})
	}
	for _, p := range found.Packages {
		rows = append(rows, []string{"Package", p.Name + " " + p.Version, "-", someHosts(p.Hosts)})
	}
	return rows
}
