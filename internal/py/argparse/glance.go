package argparse

import "strings"

// Glance extracts the known options and the arguments from a command line, even one that Parse
// rejects. It validates nothing, and is for parsers without subcommands.
func (p *Parser) Glance(args []string) *Result {
	r := &Result{}
	for i := 0; i < len(args); i++ {
		if args[i] == "--" {
			r.Arguments = append(r.Arguments, args[i+1:]...)
			break
		}
		m, err := p.optional(args[i])
		if err == nil && m == nil {
			r.Arguments = append(r.Arguments, args[i])
		}
		for m != nil && m.option != nil {
			g := Given{Option: m.option, Name: m.name}
			var next *match
			switch {
			case m.explicit == nil && m.option.Kind == Value && i+1 < len(args):
				i++
				g.Value = args[i]
			case m.explicit != nil && (m.option.Kind == Value || m.option.Kind == Optional):
				g.Value = *m.explicit
			case m.explicit != nil && *m.explicit != "" && !strings.HasPrefix(m.name, "--"):
				next, _ = p.optional("-" + *m.explicit) // -Cv is -C -v
			}
			switch m.option.Kind {
			case Help:
				r.Help = p
			case Version:
				r.Version = true
			default:
				r.Options = append(r.Options, g)
			}
			m = next
		}
	}
	return r
}

// Values are those that an option was given, by any of its names.
func (r *Result) Values(name string) []string {
	var out []string
	for _, g := range r.Options {
		for _, n := range g.Option.Names {
			if n == name {
				out = append(out, g.Value)
			}
		}
	}
	return out
}

// Last is the last value that an option was given, or "".
func (r *Result) Last(name string) string {
	values := r.Values(name)
	if len(values) == 0 {
		return ""
	}
	return values[len(values)-1]
}
