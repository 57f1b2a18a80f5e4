package become

import (
	"fmt"
	"regexp"
	"strings"

	"volant/internal/py/shlex"
	"volant/wire"
)

// pluginPlan puts argv into the command line that a become plugin built.
func pluginPlan(p Params, argv []string) (*plan, error) {
	plugin := p.Plugin
	pl := &plan{method: plugin.Name, mark: wire.BecomeMark, fail: plugin.Fail, missing: plugin.Missing, tty: plugin.Terminal, either: true}
	if plugin.Prompt != "" && p.Password != "" {
		prompt, err := regexp.Compile(plugin.Prompt)
		if err != nil {
			return nil, &Error{Msg: fmt.Sprintf("The prompt of the become plugin %s cannot be used: %v", plugin.Name, err)}
		}
		pl.prompt, pl.password, pl.tty = prompt, true, true
	}
	program := quoteAll(argv)
	// It is not known how the plugin quoted its command. So words that need quotes go to a
	// shell on standard input.
	if program != strings.Join(argv, " ") || !strings.Contains(plugin.Line, wire.BecomeProgram) {
		pl.input = "echo " + pl.mark + " ; exec " + program + "\n"
		program = "/bin/sh"
	}
	pl.line = strings.ReplaceAll(plugin.Line, wire.BecomeProgram, program)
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
