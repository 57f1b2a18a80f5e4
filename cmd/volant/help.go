package main

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"volant/internal/manual"
	"volant/internal/py/argparse"
)

// common are the options that --help shows, those that people need most first. Commands
// that are not here have few, and show all.
var common = map[string][]string{
	"volant playbook": {
		"--inventory", "--limit", "--tags", "--extra-vars", "--check", "--diff", "--become", "--ask-become-pass", "--ask-vault-password",
		"--user", "--forks", "--resume", "--verbose",
	},
	"volant adhoc": {
		"--inventory", "--module-name", "--args", "--become", "--limit", "--one-line", "--check", "--ask-become-pass", "--user", "--forks", "--verbose",
	},
	"volant console": {"--inventory", "--limit", "--become", "--ask-become-pass", "--check", "--diff", "--user", "--forks", "--verbose"},
	"volant pull": {
		"--url", "--directory", "--checkout", "--only-if-changed", "--inventory", "--extra-vars", "--tags", "--check", "--diff", "--purge", "--sleep", "--report", "--verbose",
	},
	"volant ask":                  {"--inventory", "--hosts", "--json", "--limit", "--become", "--user", "--verbose"},
	"volant agent":                {"--inventory", "--limit", "--json", "--revoke", "--rotate", "--user", "--ask-pass", "--forks"},
	"volant inventory":            {"--inventory", "--graph", "--list", "--host", "--vars", "--yaml", "--limit", "--output"},
	"volant vault":                {"--help"},
	"volant vault encrypt":        {"--vault-id", "--vault-password-file", "--ask-vault-password", "--output"},
	"volant vault decrypt":        {"--vault-id", "--vault-password-file", "--ask-vault-password", "--output"},
	"volant config":               {"--help"},
	"volant doc":                  {"--list", "--snippet", "--type", "--json", "--playbook-dir"},
	"volant check":                {"--json"},
	"volant bench":                {"--inventory", "--runs", "--only", "--json", "--arg"},
	"volant runs":                 {"--json", "--remove"},
	"volant vault rekey":          {"--vault-id", "--vault-password-file", "--ask-vault-password", "--new-vault-password-file", "--new-vault-id"},
	"volant vault create":         {"--vault-id", "--vault-password-file", "--ask-vault-password"},
	"volant vault edit":           {"--vault-id", "--vault-password-file", "--ask-vault-password"},
	"volant vault view":           {"--vault-id", "--vault-password-file", "--ask-vault-password"},
	"volant vault encrypt_string": {"--vault-id", "--vault-password-file", "--ask-vault-password", "--name", "--stdin-name", "--prompt"},
}

// allHelp turns --help-all, which ansible-core's commands do not have, into --help.
func (p *process) allHelp(args []string) []string {
	end := slices.Index(args, "--")
	if end < 0 {
		end = len(args)
	}
	i := slices.Index(args[:end], "--help-all")
	if i < 0 || !strings.HasPrefix(p.name, "volant") {
		return args
	}
	p.helpAll = true
	return slices.Replace(slices.Clone(args), i, i+1, "--help")
}

// showHelp shows the short help of our commands. Under the names of ansible-core's, it
// has the form and the options that those have.
func (p *process) showHelp(w io.Writer, c *manual.Command) {
	switch {
	case p.helpAll:
		c.Help(w, p.width)
	case p.grammar != nil && !strings.HasPrefix(c.Name, "volant"):
		p.referenceHelp(w, c)
	default:
		c.Short(w, p.width, common[c.Name])
		page := strings.Join(strings.Fields(c.Name)[:2], "-") // a command's page has its subcommands
		fmt.Fprintf(w, "\nMore: %s --help-all, man %s\n", c.Name, page)
	}
}

// referenceHelp writes help as Python's argparse lays it out.
func (p *process) referenceHelp(w io.Writer, c *manual.Command) {
	g := *p.grammar
	for _, sub := range g.Commands {
		if strings.HasSuffix(c.Name, " "+sub.Prog) {
			g = *sub
			g.Prog = c.Name
		}
	}
	g.WriteUsage(w, p.columns())
	summary, _, _ := strings.Cut(c.Summary, ", as ansible")
	fmt.Fprintf(w, "\n%s.\n", upper(summary))
	var arguments, options []manual.Item
	for _, a := range g.Arguments {
		text := ""
		if len(c.Args) > 0 {
			text = c.Args[0].Text
		}
		arguments = append(arguments, manual.Item{Term: a.Name, Text: text})
	}
	for _, sub := range g.Commands {
		i := slices.IndexFunc(c.Children, func(ch *manual.Command) bool { return ch.Name == c.Name+" "+sub.Prog })
		if i >= 0 {
			arguments = append(arguments, manual.Item{Term: sub.Prog, Text: upper(c.Children[i].Summary) + "."})
		}
	}
	for _, o := range g.Options {
		if o.Unlisted {
			continue
		}
		names := slices.Clone(o.Names)
		if o.Kind == argparse.Value {
			for i := range names {
				names[i] += " " + o.Argument()
			}
		}
		options = append(options, manual.Item{Term: strings.Join(names, ", "), Text: c.About(o.Names[0])})
	}
	manual.List(w, "positional arguments", arguments, p.columns())
	manual.List(w, "options", options, p.columns())
	fmt.Fprintf(w, "\nThis is Volant, which has a few options more: volant %s --help-all\n", p.command)
}

// usage is `volant --help`.
func usage(w io.Writer) {
	fmt.Fprint(w, `usage: volant COMMAND [OPTION...] [ARGUMENT...]

Runs Ansible playbooks through resident agents.

  volant playbook -i inventory site.yml       run a playbook
  volant adhoc all -i inventory -m ping       run one module on every host
  volant check .                              what of a project cannot run here?

Commands:
`)
	for _, group := range [][]string{
		{"playbook", "adhoc", "console", "pull", "ask", "check", "runs", "agent", "serve"},
		{"inventory", "vault", "config", "doc"},
		{"setup", "shims", "completion", "bench", "version"},
	} {
		for _, name := range group {
			summary := "show the version"
			if page, ok := pages["volant "+name]; ok {
				summary = page.Summary
			}
			fmt.Fprintf(w, "  %-12s %s\n", name, summary)
		}
		fmt.Fprintln(w)
	}
	fmt.Fprint(w, `"volant COMMAND --help" shows what a command is used for most, --help-all and its
man page everything. Links named as ansible-core's commands, such as
ansible-playbook, do as those (volant shims DIR).
`)
}
