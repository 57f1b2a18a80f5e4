package manual

import (
	"slices"
	"strings"
)

// Action is a word that selects what a command does, as in volant serve backup. All actions of a
// command are parsed into one struct, so that options may precede the action.
type Action struct {
	Name    string   // "" for the command without an action
	Aliases []string // other names
	Implied bool     // its name may be left out before an argument that names no action
	Args    string   // as in the usage: "RUN FILE", "[NAME]" or "FILE..."
	Options string   // long names without dashes, separated by spaces
	Refuses string   // options that are an error even with an empty value
	Summary string   // as in Page
	Text    string   // one paragraph
	Actions []Action // for the next word
}

func (a Action) named(word string) bool { return a.Name == word || slices.Contains(a.Aliases, word) }

// Takes reports whether an option, given by its long name, applies to the action.
func (a Action) Takes(option string) bool {
	return slices.Contains(strings.Fields("help verbose "+a.Options), option)
}

// FindAction follows words as far as they name actions. It returns the last action, with its full
// name, and the remaining words. If that action has Actions, the next word is missing or unknown.
func (p *Page) FindAction(words []string) (found Action, rest []string) {
	found.Actions = p.Actions
	for {
		word := strings.Join(words[:min(1, len(words))], "")
		i := slices.IndexFunc(found.Actions, func(a Action) bool { return a.named(word) })
		rest := words[min(1, len(words)):]
		if i < 0 && word != "" {
			i, rest = slices.IndexFunc(found.Actions, func(a Action) bool { return a.Implied }), words
		}
		if i < 0 {
			return found, words
		}
		next := found.Actions[i]
		next.Name = strings.TrimSpace(found.Name + " " + next.Name)
		found, words = next, rest
	}
}

// Find follows words as far as they name subcommands or actions, and returns the remaining words.
func (c *Command) Find(words []string) (found *Command, rest []string) {
	for _, child := range c.Children {
		if len(words) > 0 && words[0] != "" && (child.Name == c.Name+" "+words[0] || child.action.named(words[0])) {
			return child.Find(words[1:])
		}
	}
	return c, words
}

// addActions makes each action a subcommand, and moves its options and examples there.
func (c *Command) addActions(all []Group) {
	c.Usage, c.Args, c.Groups = []string{c.Name + " ACTION [OPTION...] [ARGUMENT...]"}, nil, nil
	for _, a := range c.Actions {
		child := &Command{Name: c.Name + " " + a.Name, Page: Page{Summary: a.Summary, Actions: a.Actions}, action: a}
		child.Usage = []string{strings.TrimSpace(child.Name + " [OPTION...] " + a.Args)}
		if a.Text != "" {
			child.Text = []string{a.Text}
		}
		for _, g := range all {
			g.Options = slices.DeleteFunc(slices.Clone(g.Options), func(o Option) bool { return !a.Takes(o.name) })
			if len(g.Options) > 0 {
				child.Groups = append(child.Groups, g)
			}
		}
		callsChild := func(e Item) bool { return strings.HasPrefix(e.Term+" ", child.Name+" ") }
		child.Examples = slices.DeleteFunc(slices.Clone(c.Examples), func(e Item) bool { return !callsChild(e) })
		c.Examples = slices.DeleteFunc(slices.Clone(c.Examples), callsChild)
		if a.Actions != nil {
			child.addActions(all)
		}
		if a.named("") {
			c.Usage, c.Groups = []string{c.Name + " [OPTION...]", c.Usage[0]}, child.Groups
		}
		if a.Name != "" {
			c.Children = append(c.Children, child)
		}
	}
}
