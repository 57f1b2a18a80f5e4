package main

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"

	"volant/controller/cli"
	"volant/controller/cli/helpcmd"
	"volant/internal/manual"
)

// TestScripts runs the command lines in testdata/script. "exits N PROGRAM..." is exec with an exit code.
func TestScripts(t *testing.T) {
	self, err := os.Executable()
	bin := t.TempDir()
	if err := errors.Join(err, os.Symlink(self, filepath.Join(bin, "volant")), os.Symlink(self, filepath.Join(bin, "ansible-playbook"))); err != nil {
		t.Fatal(err)
	}
	testscript.Run(t, testscript.Params{
		Dir: "testdata/script",
		Setup: func(env *testscript.Env) error {
			env.Setenv("PATH", bin+":"+env.Getenv("PATH"))
			env.Setenv("ESC", "\x1b")
			env.Setenv("HOME", env.WorkDir)
			env.Setenv("VOLANT_ANSIBLE_CORE", os.Getenv("VOLANT_ANSIBLE_CORE"))
			return nil
		},
		Cmds: map[string]func(*testscript.TestScript, bool, []string){"exits": func(ts *testscript.TestScript, _ bool, args []string) {
			err := ts.Exec(args[1], args[2:]...)
			exit, failed := errors.AsType[*exec.ExitError](err)
			if !failed || strconv.Itoa(exit.ExitCode()) != args[0] {
				ts.Fatalf("expected exit code %s, got %v", args[0], err)
			}
		}},
	})
}

// An option that no action lists cannot be used, and a misspelled one is missing from the help.
func TestActionsListExactlyTheOptionsOfTheirCommand(t *testing.T) {
	for name, c := range commands {
		if c.Page.Actions == nil {
			continue
		}
		flat := *c
		flat.Page.Actions = nil
		page, err := helpcmd.CommandPage(&cli.Process{App: &cli.App{Commands: map[string]*cli.Command{name: &flat}}}, name, "volant "+name)
		if err != nil {
			t.Fatal(err)
		}
		listed := strings.Fields("help verbose " + optionsOf(c.Page.Actions))
		for _, option := range listed[2:] {
			if page.About("--"+option) == "" {
				t.Errorf("%s lists --%s, want only options that it has", name, option)
			}
		}
		for _, g := range page.Groups {
			for _, o := range g.Options {
				_, long, _ := strings.Cut(o.Spelling, "--")
				long, _, _ = strings.Cut(long, "=")
				if !slices.Contains(listed, long) {
					t.Errorf("%s has --%s, want an action that takes it", name, long)
				}
			}
		}
	}
}

func optionsOf(actions []manual.Action) (names string) {
	for _, a := range actions {
		names += " " + a.Options + " " + a.Refuses + optionsOf(a.Actions)
	}
	return names
}

func TestEveryActionHasItsOwnHelpThatFitsAScreen(t *testing.T) {
	var check func(words []string, actions []manual.Action)
	check = func(words []string, actions []manual.Action) {
		for _, a := range actions {
			line := slices.Concat(words, strings.Fields(a.Name))
			help, code := called(t, append(line, "--help")...)
			if code != 0 || !strings.HasPrefix(help, "usage: volant "+strings.Join(line, " ")+" ") {
				t.Errorf("%v: expected its own usage, got exit code %d and:\n%s", line, code, help)
			}
			check(line, a.Actions)
		}
	}
	for name, c := range commands {
		check([]string{name}, c.Page.Actions)
	}
}
