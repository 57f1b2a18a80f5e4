package doccmd

import (
	"context"
	"slices"

	"volant/controller/cli"
)

// docOptions are those of ansible-doc.
type docOptions struct {
	cli.VerbosityOptions
	ModulePath     []string `short:"M" sep:"none" help:"Search these directories for modules first."`
	PlaybookDir    string   `help:"Use this directory as the playbook directory, and search its library, filter_plugins and other plugin directories."`
	Type           string   `short:"t" default:"module" help:"Plugin type, or role or keyword."`
	JSON           bool     `short:"j" help:"Print JSON."`
	Snippet        bool     `short:"s" help:"Show a snippet for a playbook (inventory, lookup, module)."`
	RolesPath      []string `short:"r" sep:"none" help:"Search these directories for roles first."`
	EntryPoint     string   `short:"e" help:"Show only this role entry point."`
	MetadataDump   bool     `help:"Print the documentation of all plugin types as JSON."`
	NoFailOnErrors bool     `name:"no-fail-on-errors" help:"With --metadata-dump: report errors in the JSON instead of failing."`
	List           bool     `short:"l" help:"List plugins with short descriptions. Arguments select collections."`
	ListFiles      bool     `short:"F" name:"list_files" aliases:"list-files" help:"List plugins with their files."`
	Version        bool     `help:"Show the version."`
	Plugin         []string `arg:"" optional:"" help:"Modules or plugins."`
}

// docMain replaces this process with ansible-doc. It reads the command line itself, for the help,
// the completion and the suggestions that all commands have.
func docMain(ctx context.Context, p *cli.Process, args []string) error {
	var opt docOptions
	if err := cli.Parse(p, &opt, "Show documentation.", args); err != nil {
		return err
	}
	j, err := cli.Configure(p, opt.Verbose)
	if err != nil {
		return err
	}
	var playbookDirs []string
	if dir := j.PlaybookDir(opt.PlaybookDir); dir != "" {
		playbookDirs = []string{dir}
	}
	program, err := j.CoreProgram("ansible-doc", playbookDirs...)
	if err != nil {
		return err
	}
	program.UseProject()
	return program.Exec(ctx, opt.arguments()...)
}

// arguments returns the command line of ansible-doc.
func (o *docOptions) arguments() []string {
	args := append(slices.Repeat([]string{"--verbose"}, o.Verbose), "--type="+o.Type)
	addValues := func(name string, values ...string) {
		for _, v := range values {
			if v != "" {
				args = append(args, name+"="+v)
			}
		}
	}
	addValues("--module-path", o.ModulePath...)
	addValues("--roles-path", o.RolesPath...)
	addValues("--playbook-dir", o.PlaybookDir)
	addValues("--entry-point", o.EntryPoint)
	addFlag := func(name string, given bool) {
		if given {
			args = append(args, name)
		}
	}
	addFlag("--json", o.JSON)
	addFlag("--snippet", o.Snippet)
	addFlag("--list", o.List)
	addFlag("--list_files", o.ListFiles)
	addFlag("--metadata-dump", o.MetadataDump)
	addFlag("--no-fail-on-errors", o.NoFailOnErrors)
	if len(o.Plugin) == 0 {
		return args
	}
	return slices.Concat(args, []string{"--"}, o.Plugin)
}
