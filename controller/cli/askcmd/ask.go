package askcmd

import (
	"context"
	"fmt"
	"os"
	"strings"
	"text/tabwriter"
	"time"

	"volant/controller/cli"
	"volant/controller/engine/run"
	"volant/controller/inspect/ask"
	"volant/controller/project/usererr"
	"volant/controller/report/events"
	"volant/internal/plural"
	"volant/internal/py/value"
)

// askOptions are the options of `volant ask`.
type askOptions struct {
	cli.VerbosityOptions
	cli.LockOptions
	serverOptions
	Inventory          []string `short:"i" sep:"none" help:"Inventory file, directory or comma-separated host list. Can be repeated."`
	Limit              string   `short:"l" help:"Query only the hosts that match this pattern or @FILE."`
	Hosts              bool     `help:"Print only the matching hosts, one per line, for use with --limit @FILE."`
	JSON               bool     `help:"Print JSON, with hosts grouped by result."`
	ExtraVars          []string `short:"e" sep:"none" help:"Set variables as key=value, YAML, JSON or @FILE. Can be repeated."`
	Forks              *int     `short:"f" help:"Number of hosts to query in parallel."`
	cli.VaultOptions   `group:"Vault options"`
	cli.ConnectOptions `group:"Connection options"`
	cli.BecomeOptions  `group:"Privilege escalation options"`
	Question           []string `arg:"" sep:"none" help:"The question, such as openssl older than 3.0.16."`
}

func askMain(ctx context.Context, p *cli.Process, args []string) error {
	var opt askOptions
	if err := cli.Parse(p, &opt, "Query all hosts.", args); err != nil {
		return err
	}
	listed := false
	defer func() {
		if opt.Hosts && !opt.JSON && !listed { // also after an error: --limit takes an empty file for all hosts
			_, _ = fmt.Fprintln(p.Stdout, "!all")
		}
	}()
	q, err := ask.Parse(strings.Join(opt.Question, " "))
	if err != nil {
		return cli.UsageError("invalid question: %w", err)
	}
	if opt.Forks != nil && *opt.Forks < 1 {
		return cli.UsageError("--forks must be at least 1")
	}
	j, err := cli.Configure(p, opt.Verbose)
	if err != nil {
		return err
	}
	j.Printable(opt.JSON)
	begun := time.Now()
	query := askInventory
	if opt.On != nil || opt.Job != nil {
		query = askServer
	}
	result, matching, err := query(ctx, j, &opt, q)
	if err != nil {
		return err
	}
	listed = len(matching) > 0
	return answered(j, &opt, result, matching, time.Since(begun))
}

// askInventory returns the result of the local inventory's hosts, and those that match.
func askInventory(ctx context.Context, p *cli.Session, opt *askOptions, q *ask.Question) (*ask.Result, []string, error) {
	answers, err := askHosts(ctx, p, opt, q)
	if err != nil {
		return nil, nil, err
	}
	return answers.Result(q), answers.Matching(), nil
}

// askHosts sends the question to the hosts.
func askHosts(ctx context.Context, p *cli.Session, opt *askOptions, q *ask.Question) (*ask.Answers, error) {
	r := run.Request{Login: cli.Login(opt.ConnectOptions, opt.BecomeOptions), Inventory: opt.Inventory, Limit: opt.Limit, ExtraVars: opt.ExtraVars}
	if opt.Forks != nil {
		r.Forks = *opt.Forks
	}
	var err error
	r.Task = &run.Task{Module: ask.Module, Pattern: "all"}
	if r.Task.Args, err = q.Args(); err != nil {
		return nil, err
	}
	if err := p.AskPasswords(ctx, &r.Login, opt.ConnectOptions, opt.BecomeOptions); err != nil {
		return nil, err
	}
	if err := p.LoadSecrets(ctx, opt.VaultOptions); err != nil {
		return nil, err
	}
	if err := p.Gather(ctx, opt.ExtraVars, opt.Inventory, "", false); err != nil {
		return nil, err
	}
	if err := p.Limit(opt.Limit, "all"); err != nil {
		return nil, err
	}
	if hosts, err := p.Inventory.Select("all"); err != nil || len(hosts) == 0 {
		return nil, usererr.New(usererr.Options, value.Pos{}, "No hosts to query. Specify an inventory with -i.")
	}
	prepared, err := p.PrepareTask(ctx, nil, r) // the agents need no ansible-core for this
	if err != nil {
		return nil, err
	}
	defer prepared.Close()
	answers := &ask.Answers{}
	_, err = prepared.RunTask(ctx, func(bus *events.Bus) error {
		bus.Add(answers)
		return nil
	})
	return answers, err
}

// answered prints the answers. The exit code says whether all hosts answered.
func answered(p *cli.Session, opt *askOptions, result *ask.Result, matching []string, took time.Duration) error {
	groups := result.Answers
	without := 0
	for _, g := range groups {
		if g.Error != "" {
			without += len(g.Hosts)
		}
	}
	switch {
	case opt.JSON:
		if err := p.PrintJSON(result); err != nil {
			return err
		}
	case opt.Hosts:
		for _, h := range matching {
			fmt.Fprintln(p.Stdout, h)
		}
		if without > 0 {
			fmt.Fprintf(p.Stderr, "%d of %s returned no result\n", without, plural.Count(result.Asked, "host"))
		}
	default:
		printAnswers(p, opt, groups)
		fmt.Fprintf(p.Stdout, "\n%d of %s match (%.1f s)\n", len(matching), plural.Count(result.Asked, "host"), took.Seconds())
	}
	if without > 0 {
		return &cli.Exit{Code: run.CodeParser} // as for unreachable hosts
	}
	return nil
}

// namedHosts is how many hosts a line names without -v.
const namedHosts = 4

func printAnswers(p *cli.Session, opt *askOptions, groups []*ask.Group) {
	w := tabwriter.NewWriter(p.Stdout, 0, 0, 2, ' ', 0)
	for _, g := range groups {
		mark, text := "no", g.Text
		if g.Matches {
			mark = "yes"
		}
		if g.Error != "" {
			mark, text = "?", g.Error
		}
		hosts := strings.Join(g.Hosts, ", ")
		if n := len(g.Hosts); n > namedHosts && opt.Verbose == 0 {
			hosts = fmt.Sprintf("%s and %d others", strings.Join(g.Hosts[:namedHosts-1], ", "), n-namedHosts+1)
		}
		fmt.Fprintf(w, "%s\t%d\t%s\t%s\n", mark, len(g.Hosts), text, hosts)
		if g.Details != nil && opt.Verbose > 0 {
			for _, line := range g.Details.Lines() {
				fmt.Fprintf(w, "\t\t  %s\n", line)
			}
		}
	}
	if err := w.Flush(); err != nil {
		fmt.Fprintln(os.Stderr, err)
	}
}
