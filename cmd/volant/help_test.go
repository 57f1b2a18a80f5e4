package main

import (
	"slices"
	"strings"
	"testing"

	"volant/controller/cli"
	"volant/controller/cli/helpcmd"
)

// The short help of every command says where the rest is.
func TestEveryCommandHasHelp(t *testing.T) {
	short, _ := called(t, "--help")
	full, _ := called(t, "--help-all")
	for _, name := range helpcmd.CommandNames(commands) {
		args := strings.Fields(strings.TrimPrefix(name, "volant "))
		if n := strings.Count(full, "\n  "+args[0]+" "); n != 1 {
			t.Errorf("want %s under one heading of helpcmd/headings.go, got %d", args[0], n)
		}
		if !strings.Contains(strings.ReplaceAll(short, "\n", " "), "  "+args[0]+" ") {
			t.Errorf("volant --help does not name %s", args[0])
		}
		help, code := called(t, append(args, "--help")...)
		if code != 0 || !strings.Contains(help, "man "+strings.ReplaceAll(name, " ", "-")) {
			t.Errorf("%s --help: exit %d:\n%s", name, code, help)
		}
		all, code := called(t, append(args, "--help-all")...)
		if code != 0 || !strings.Contains(all, "\nExit codes:\n") {
			t.Errorf("%s --help-all: exit %d\n%s", name, code, all)
		}
	}
}

// TestCommonOptions: what the short help is to show exists.
func TestCommonOptions(t *testing.T) {
	p := &cli.Process{App: newApp()}
	common := map[string][]string{}
	for name, c := range commands {
		for action, options := range c.Common {
			common[strings.TrimSpace("volant "+name+" "+action)] = options
		}
	}
	for name, options := range common {
		words := strings.Fields(name)
		c, err := helpcmd.CommandPage(p, words[1], strings.Join(words[:2], " "))
		if err != nil {
			t.Fatal(err)
		}
		for _, ch := range c.Children {
			if ch.Name == name {
				c = ch
			}
		}
		if c.Name != name {
			t.Errorf("there is no command %s", name)
		}
		for _, o := range options {
			if c.About(o) == "" {
				t.Errorf("%s has no option %s", name, o)
			}
		}
	}
}

// TestReferenceHelp: under the names of ansible-core's commands the help has their form and
// every option they have.
func TestReferenceHelp(t *testing.T) {
	for alias, name := range cli.Aliases {
		out, _ := calledAs(t, alias, "--help")
		if !strings.HasPrefix(out, "usage: "+alias+" [-h]") || !strings.Contains(out, "\npositional arguments:\n") || !strings.Contains(out, "\noptions:\n") {
			t.Errorf("%s --help:\n%s", alias, out)
		}
		_, options, _ := strings.Cut(out, "\noptions:\n")
		for _, o := range commands[name].Grammar.Options {
			if !o.Unlisted && !slices.ContainsFunc(strings.Split(options, "\n"), func(l string) bool { return strings.HasPrefix(l, "  "+o.Names[0]) }) {
				t.Errorf("%s --help does not list %s", alias, o.Names[0])
			}
		}
	}
}
