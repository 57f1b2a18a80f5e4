package cli

import (
	"strings"

	"volant/internal/py/argparse"
	"volant/internal/suggest"
)

// ownName reports whether the command was called by Volant's name. Under the names of ansible-core's
// commands, messages match theirs.
func (p *Process) ownName() bool { return strings.HasPrefix(p.Name, "volant ") }

// meantOption returns the suggestion that ends a message about unknown arguments: the option that is
// closest to the first of them.
func (p *Process) meantOption(refused *argparse.Error) string {
	list, ok := strings.CutPrefix(refused.Msg, "unrecognized arguments: ")
	if !ok || !p.ownName() {
		return ""
	}
	var names []string
	for _, o := range refused.Parser.Options {
		for _, name := range o.Names {
			if strings.HasPrefix(name, "--") {
				names = append(names, name)
			}
		}
	}
	for word := range strings.FieldsSeq(list) {
		if strings.HasPrefix(word, "--") {
			word, _, _ = strings.Cut(word, "=")
			return suggest.Meant(word, names)
		}
	}
	return ""
}
