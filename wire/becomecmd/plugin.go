package becomecmd

import (
	"fmt"
	"regexp"
	"strings"

	"volant/internal/py/shlex"
	"volant/wire"
)

// pluginPlan puts argv into the command line that a become plugin built.
func pluginPlan(p Params, argv []string) (*Plan, error) {
	plugin := p.Plugin
	pl := &Plan{Method: plugin.Name, Mark: wire.BecomeMark, Fail: plugin.Fail, Missing: plugin.Missing, TTY: plugin.Terminal, Either: true}
	if plugin.Prompt != "" && p.Password != "" {
		prompt, err := regexp.Compile(plugin.Prompt)
		if err != nil {
			return nil, fmt.Errorf("The prompt of the become plugin %s cannot be used: %w", plugin.Name, err) //nolint:staticcheck // shown to users
		}
		pl.Prompt, pl.Password, pl.TTY = prompt, true, true
	}
	program := quoteAll(argv)
	// It is not known how the plugin quoted its command. So words that need quotes go to a
	// shell on standard input.
	if program != strings.Join(argv, " ") || !strings.Contains(plugin.Line, wire.BecomeProgram) {
		pl.Input = "echo " + pl.Mark + " ; exec " + program + "\n"
		program = "/bin/sh"
	}
	pl.Line = strings.ReplaceAll(plugin.Line, wire.BecomeProgram, program)
	return pl, nil
}

// quoteAll makes a command line of argv.
func quoteAll(argv []string) string {
	words := make([]string, len(argv))
	for i, a := range argv {
		words[i] = shlex.Quote(a)
	}
	return strings.Join(words, " ")
}
