package explaincmd

import (
	"context"
	"encoding/json"
	"io"

	"volant/controller/cli"
	"volant/controller/engine/run"
	"volant/controller/inspect/explain"
)

// explainOptions are the options of `volant explain`.
type explainOptions struct {
	cli.VerbosityOptions
	cli.LockOptions
	cli.VaultOptions
	Host        string   `help:"The host, by its name in the inventory. Required."`
	Inventory   []string `short:"i" sep:"none" aliases:"inventory-file" help:"Inventory file, directory or comma-separated host list. Can be repeated."`
	ExtraVars   []string `short:"e" sep:"none" help:"Set variables as key=value, YAML, JSON or @FILE. Can be repeated."`
	PlaybookDir string   `help:"Without a playbook: use this directory as the playbook directory."`
	User        string   `short:"u" help:"The user that a run would log in as."`
	Connection  string   `short:"c" help:"The connection type that a run would use."`
	JSON        bool     `help:"Print the explanation as JSON, with complete values."`
	Variable    string   `arg:"" help:"A variable, or a path into one such as a.b[0]."`
	Playbook    string   `arg:"" optional:"" help:"Explain the variable in the plays of this playbook."`
}

func explainMain(ctx context.Context, p *cli.Process, args []string) error {
	var opt explainOptions
	if err := cli.Parse(p, &opt, "Show where the value of a variable comes from.", args); err != nil {
		return err
	}
	switch {
	case opt.Host == "":
		return cli.UsageError("--host is required")
	case opt.Playbook != "" && opt.PlaybookDir != "":
		return cli.UsageError("--playbook-dir cannot be used with a playbook")
	}
	j, err := cli.Configure(p, opt.Verbose)
	if err != nil {
		return err
	}
	j.Printable(opt.JSON)
	j.Display.VerboseErr = true
	if err := j.LoadSecrets(ctx, opt.VaultOptions); err != nil {
		return err
	}
	report, err := explain.Explain(ctx, j.Project, explain.Request{
		Variable: opt.Variable, Host: opt.Host, Playbook: opt.Playbook, PlaybookDir: j.PlaybookDir(opt.PlaybookDir),
		Inventory: opt.Inventory, ExtraVars: opt.ExtraVars,
		Login: cli.Login(cli.ConnectOptions{User: opt.User, Connection: opt.Connection}, cli.BecomeOptions{}),
	})
	if err != nil {
		return err
	}
	if opt.JSON {
		out := json.NewEncoder(p.Stdout)
		out.SetEscapeHTML(false)
		out.SetIndent("", "  ")
		err = out.Encode(report)
	} else {
		_, err = io.WriteString(p.Stdout, report.Text(p.Dir))
	}
	if err == nil && !report.Defined() {
		return &cli.Exit{Code: run.CodeError}
	}
	return err
}
