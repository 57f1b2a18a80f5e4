package clientcmd

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"volant/controller/cli"
	"volant/controller/report/record"
	"volant/controller/server/web/client"
	"volant/internal/hostrange"
)

const (
	mixedQuestion = "Undo all hosts, even mixed ones, on which the effects of commands stay or a used port may close?"
	exactQuestion = "Undo only the other hosts, although mixed ones may need the run's changes on those?"
)

// askAboutMixed reports whether the user wants to leave mixed hosts alone. Both choices can leave a
// state that never existed, so declining both is an error.
func askAboutMixed(confirm func(question string) (bool, error)) (exact bool, err error) {
	if all, err := confirm(mixedQuestion); err != nil || all {
		return false, err
	}
	if exact, err = confirm(exactQuestion); err == nil && !exact {
		return false, errors.New("both questions were declined")
	}
	return exact, err
}

func pipelineMain(ctx context.Context, p *cli.Process, args []string) error {
	var opt struct {
		itemOptions
		Stage *int `placeholder:"N" help:"Take the action only if the pipeline is at this stage."`
		Exact bool `help:"Leave mixed hosts alone: the effects of commands would stay, or a used port may close."`
		Yes   bool `short:"y" help:"Do not ask about mixed hosts in a terminal."`

		Override           bool     `help:"Go ahead on the hosts that the undo would leave alone."`
		Keep               []string `placeholder:"PATH" sep:"none" help:"Leave this item as it is. Can be repeated."`
		RestoreCredentials bool     `help:"Also restore the passwords and SSH keys that the waves revoked."`
	}
	if err := opt.parse(p, &opt, args); err != nil {
		return err
	}
	if opt.Stage != nil && *opt.Stage < 1 {
		return cli.UsageError("--stage must be at least 1")
	}
	r, err := opt.connect(p)
	if err != nil {
		return err
	}
	if opt.Action == "list" {
		return r.listPipelines(ctx, &opt.itemOptions)
	}

	if opt.Action == "undo" {
		if err := r.warnOfUndo(ctx, opt.ID); err != nil {
			return err
		}
	}
	if opt.Action == "undo" && !opt.Exact && !opt.Yes && cli.AsksBeforeUndo(p) {
		opt.Exact, err = askAboutMixed(func(question string) (bool, error) { return r.Prompt.Confirm(ctx, question) })
		if err != nil {
			return fmt.Errorf("the undo was not requested: %w", err)
		}
	}

	if opt.Action != "show" {
		undo := client.PipelineUndo{Exact: opt.Exact, Override: opt.Override, Credentials: opt.RestoreCredentials, Keep: opt.Keep}
		if err := r.Act(ctx, opt.ID, opt.Action, valueOf(opt.Reason), valueOf(opt.Stage), undo); err != nil {
			return err
		}
	}
	return r.showPipeline(ctx, opt.ID)
}

// warnOfUndo prints what the undo of a pipeline would do besides reversing its waves.
func (r *remote) warnOfUndo(ctx context.Context, id int64) error {
	var p client.Pipeline
	if _, err := r.get(ctx, "pipelines", id, &p); err != nil {
		return err
	}
	for _, warning := range p.UndoWarnings {
		r.Display.Note("%s", record.Printable(warning))
	}
	return nil
}

func (r *remote) listPipelines(ctx context.Context, opt *itemOptions) error {
	items, err := r.newest(ctx, "pipelines", opt.query(), opt.limit())
	if err != nil {
		return err
	}
	return printList(r, items, "ID\tJOB\tKIND\tSTATUS\tSTARTED\tMESSAGE", func(p client.Pipeline) []string {
		return []string{fmt.Sprint(p.ID), withMode(p.Project+"/"+p.Job, p.Check), p.Kind, pipelineStatus(&p), localTime(p.StartedAt), p.Message}
	})
}

func pipelineStatus(p *client.Pipeline) string { return label(p.ShownStatus()) }

func (r *remote) showPipeline(ctx context.Context, id int64) error {
	var p client.Pipeline
	text, err := r.get(ctx, "pipelines", id, &p)
	if err != nil {
		return err
	}
	if r.json {
		return r.PrintJSON(text)
	}
	lines := []string{p.Summary()}
	if p.Undo != nil { // the message names only the first
		for _, item := range p.Undo.Keep {
			lines = append(lines, "  Keeps "+record.Cell(item))
		}
	}
	for _, s := range p.Stages {
		if s.Number == p.Stage && p.WaitingFor != "" {
			s.Status, s.Message = "waiting", p.WaitingFor
		}
		lines = append(lines, s.Summary())
		if len(s.Hosts) > 0 {
			lines = append(lines, "  On "+record.Cell(hostrange.Join(s.Hosts)))
		}
		for _, a := range s.Attempts {
			line := fmt.Sprint("  Request ", a.Request)
			if a.Run != "" {
				line = "  Run " + record.Cell(a.Run)
			}
			if a.Server != "" {
				line += " on the server " + record.Cell(a.Server)
			}
			lines = append(lines, line)
		}
	}
	if hosts := p.HostSummary(); hosts != "" {
		lines = append(lines, hosts)
	}
	if len(p.ResumeHosts) > 0 {
		lines = append(lines, "Hosts to resume: "+record.Cell(hostrange.Join(p.ResumeHosts)))
	}
	for _, command := range p.NextCommands {
		lines = append(lines, record.Cell(command))
	}
	if len(p.Actions) > 0 {
		lines = append(lines, "Available actions: "+strings.Join(p.Actions, ", ")+".")
	}
	_, err = fmt.Fprintf(r.Stdout, "%s\n%s/pipelines/%d\n", strings.Join(lines, "\n"), r.URL, p.ID)
	return err
}
