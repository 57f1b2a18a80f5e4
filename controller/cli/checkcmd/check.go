package checkcmd

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"volant/controller/cli"
	"volant/controller/engine/run"
	"volant/controller/inspect/check"
	"volant/internal/plural"
)

// checkOptions are the options of `volant check`.
type checkOptions struct {
	cli.VerbosityOptions
	cli.LockOptions
	cli.VaultOptions
	Inventory  []string `short:"i" sep:"none" help:"Static inventory file, directory or host list, to find misspelled groups. Can be repeated."`
	ExtraVars  []string `short:"e" sep:"none" help:"Set variables that file or role names need, as key=value, YAML, JSON or @FILE. Can be repeated."`
	ModulePath []string `short:"M" sep:"none" help:"Search these directories for modules first."`
	JSON       bool     `help:"Print playbooks, problems, warnings and modules as JSON."`
	Path       []string `arg:"" optional:"" help:"Project directory, role directory or playbooks. Default: the current directory."`
}

func checkMain(ctx context.Context, p *cli.Process, args []string) error {
	var opt checkOptions
	if err := cli.Parse(p, &opt, "Check whether Volant can run a project.", args); err != nil {
		return err
	}
	if slices.Contains(opt.Path, "") {
		return cli.UsageError("a path is empty; use . for the current directory")
	}
	if len(opt.Path) == 0 {
		opt.Path = []string{"."}
	}
	paths := make([]string, len(opt.Path))
	for i, path := range opt.Path {
		paths[i] = path
		if !filepath.IsAbs(path) {
			paths[i] = filepath.Join(p.Dir, path)
		}
	}
	for i, source := range opt.Inventory {
		if !filepath.IsAbs(source) && !strings.Contains(source, ",") {
			opt.Inventory[i] = filepath.Join(p.Dir, source)
		}
	}
	shown := p.Dir
	if st, err := os.Stat(paths[0]); err == nil && st.IsDir() {
		p.Dir = paths[0] // as if the command were run in the project
	}
	j, err := cli.ConfigureQuietly(p, opt.Verbose)
	if err != nil {
		return err
	}
	if err := j.LoadSecrets(ctx, opt.VaultOptions); err != nil {
		return err
	}
	r, err := check.Project(ctx, j.Callbacks(), check.Input{
		Dir: shown, Paths: paths, Inventory: opt.Inventory, ExtraVars: opt.ExtraVars, ModulePath: opt.ModulePath,
		UnknownSettings: j.UnknownSettings,
	})
	if err != nil {
		return err
	}
	return printCheck(p, r, opt.JSON)
}

func printCheck(p *cli.Process, r *check.Report, asJSON bool) error {
	if asJSON {
		if err := p.PrintJSON(r); err != nil {
			return err
		}
	} else {
		checkText(p, r)
	}
	if !r.OK {
		return &cli.Exit{Code: run.CodeParser}
	}
	return nil
}

func checkText(p *cli.Process, r *check.Report) {
	list := func(title string, faults []check.Fault) {
		if len(faults) == 0 {
			return
		}
		fmt.Fprintf(p.Stdout, "%s:\n", title)
		for _, f := range faults {
			switch {
			case f.File == "":
			case f.Line == 0:
				fmt.Fprintf(p.Stdout, "  %s\n  ", f.File)
			default:
				fmt.Fprintf(p.Stdout, "  %s:%d:%d\n  ", f.File, f.Line, f.Column)
			}
			fmt.Fprintf(p.Stdout, "  %s\n", f.Text)
			if f.Suggestion != "" {
				fmt.Fprintf(p.Stdout, "    %s\n", f.Suggestion)
			}
		}
		fmt.Fprintln(p.Stdout)
	}
	list("Cannot run", r.Problems)
	list("Warnings", r.Warnings)
	list("Tasks that check mode cannot evaluate", r.Unjudged)
	list("Includes that were not checked", r.Unfollowed)
	path := ""
	total := 0
	for _, m := range r.Modules {
		if m.Path != path {
			fmt.Fprintf(p.Stdout, "%s:\n", map[string]string{
				"controller": "Run on the controller", "native": "Run natively (unsupported cases fall back to Python)",
				"host":   "Run by a host-specific module, natively or in Python",
				"plugin": "Run by an action plugin on the controller, which may run modules on the host",
				"python": "Run in Python on the host", "nothing": "Cannot run",
			}[m.Path])
			path = m.Path
		}
		total += m.Tasks
		fmt.Fprintf(p.Stdout, "  %-40s %d\n", m.Name, m.Tasks)
	}
	fmt.Fprintf(p.Stdout, "\nNot checked: %s.\n", strings.Join(notChecked(r), ", "))
	fmt.Fprintf(p.Stdout, "%s, %s, %s, %s: %s\n", plural.Count(len(r.Playbooks), "playbook"), plural.Count(total, "task"),
		plural.Count(len(r.Problems), "problem"), plural.Count(len(r.Warnings), "warning"), verdict(r))
}

// notChecked lists what the verdict does not cover.
func notChecked(r *check.Report) []string {
	var parts []string
	add := func(n int, noun, rest string) {
		if n > 0 {
			parts = append(parts, plural.Count(n, noun)+rest)
		}
	}
	add(r.Skipped, "playbook", "")
	add(r.Unchecked.UnreadableVaults, "vault", " that could not be decrypted")
	add(r.Unchecked.Vaults, "vault", " whose content is never reported")
	add(len(r.Unfollowed), "include", " with a templated name")
	add(r.Unchecked.Files, "file name", "")
	add(r.Unchecked.Notifications, "handler name", "")
	add(r.Unchecked.Groups, "group name", " that no static inventory has (see -i)")
	add(r.Unchecked.Options, "task", " with options that only a run can check")
	return append(parts, "the hosts", "values that are known only in a run")
}

// verdict ends the last line. It claims only what was checked.
func verdict(r *check.Report) string {
	text := "no problems found in what was checked"
	switch {
	case !r.OK:
		return "this will not run"
	case r.OlderCore != "":
		return text + ", but values can differ from those of ansible-core " + r.OlderCore + " (see core_behavior)"
	case len(r.Warnings) > 0:
		return "read the warnings before you run this"
	}
	return text
}
