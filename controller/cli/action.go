package cli

import (
	"fmt"
	"strings"

	"volant/internal/manual"
)

// SelectAction returns the full name of the action that words select, and its arguments. It checks
// their number and the options that Parse has read.
func (p *Process) SelectAction(words []string) (name string, args []string, err error) {
	c := p.App.Commands[p.Command]
	a, args := c.Page.FindAction(words)
	full, wanted := strings.TrimSpace(p.Name+" "+a.Name), strings.Fields(a.Args)
	switch {
	case a.Actions != nil:
		return "", nil, p.refuse(a.Name, wrongAction(args, actionNames(a.Actions)))
	case len(args) < len(wanted) && !strings.HasPrefix(wanted[len(args)], "["):
		return "", nil, p.refuse(a.Name, "missing argument "+strings.TrimSuffix(wanted[len(args)], "..."))
	case len(args) > len(wanted) && !strings.Contains(a.Args, "..."):
		return "", nil, p.refuse(a.Name, "unexpected argument "+args[len(wanted)])
	}
	for _, option := range p.optionsSet {
		if !a.Takes(option) {
			return "", nil, p.refuse(a.Name, fmt.Sprintf("--%s does not apply to %s", option, full))
		}
	}
	return a.Name, args, nil
}

// ActionNames returns the words that may follow the command's name.
func (c *Command) ActionNames() []string {
	names := actionNames(c.Page.Actions)
	if c.Grammar != nil {
		for _, sub := range c.Grammar.Commands {
			names = append(names, sub.Prog)
		}
	}
	return names
}

func actionNames(actions []manual.Action) (names []string) {
	for _, a := range actions {
		if a.Name != "" {
			names = append(names, a.Name)
		}
	}
	return names
}

// AllowOnly refuses the options that Parse has read, except those listed as in Action.Options.
// when completes the message.
func (p *Process) AllowOnly(options, when string) error {
	allowed := manual.Action{Options: options}
	for _, option := range p.optionsSet {
		if !allowed.Takes(option) {
			return UsageError("--%s does not apply %s; use --%s", option, when, strings.Join(strings.Fields(options), ", --"))
		}
	}
	return nil
}
