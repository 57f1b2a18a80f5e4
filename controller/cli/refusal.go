package cli

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/alecthomas/kong"

	"volant/controller/engine/run"
	"volant/controller/report/record"
	"volant/internal/py/argparse"
	"volant/internal/suggest"
)

// ownName reports whether the command was called as Volant's, and not by the name of an ansible-core command.
func (p *Process) ownName() bool { return strings.HasPrefix(p.Name, "volant ") }

// refuse shows an error in the command line, with a pointer to the help unless it suggests a
// correction. The result lacks the text, which may quote a secret and must not be recorded.
func (p *Process) refuse(action, text string) error {
	if !strings.HasSuffix(text, "?") {
		text += "; see " + strings.TrimSpace(p.Name+" "+action) + " --help"
	}
	p.ShowError(errors.New(record.Cell(text)))
	return &Exit{Code: run.CodeUsage}
}

// Refuse ends a command whose command line is wrong. Under the names of ansible-core's commands,
// it does so in argparse's form.
func (p *Process) Refuse(g *argparse.Parser, msg string) error {
	if p.ownName() {
		return p.refuse("", msg)
	}
	g.WriteUsage(p.Stderr, p.columns())
	fmt.Fprintf(p.Stderr, "%s: error: %s\n", g.Prog, msg)
	return &Exit{Code: run.CodeUsage}
}

// wrongAction describes a missing or unknown action, which is the first of words.
func wrongAction(words, known []string) string {
	if len(words) == 0 {
		return "missing action (" + strings.Join(known, ", ") + ")"
	}
	return fmt.Sprintf("unknown action %q%s", words[0], suggest.Meant(words[0], known))
}

// optionSynonyms maps the options of other programs to ours.
var optionSynonyms = map[string]string{"--dry-run": "--check", "--noop": "--check", "--server": "--on", "--url": "--on"}

// unknownOption describes an option that is not among the known long ones.
func (p *Process) unknownOption(word string, known []string) string {
	name, _, _ := strings.Cut(word, "=")
	hint := ""
	if len(name) > len("-x") {
		likely := cmp.Or(optionSynonyms[name], name)
		if i := slices.IndexFunc(known, func(k string) bool { return strings.HasPrefix(k, likely) }); i >= 0 {
			likely = known[i]
		}
		hint = suggest.Meant(likely, known)
	}
	return "no such option: " + name + hint
}

// optionNames returns the options of g and of its commands that args name.
func optionNames(g *argparse.Parser, args []string) (known []string) {
	for _, parser := range append([]*argparse.Parser{g}, g.Commands...) {
		for _, o := range parser.Options {
			if parser == g || slices.Contains(args, parser.Prog) {
				known = append(known, o.Names...)
			}
		}
	}
	return known
}

// rewordArgparse returns the message for a command line that the grammar g has refused.
func (p *Process) rewordArgparse(g *argparse.Parser, msg string, args []string) string {
	known := optionNames(g, args)
	missing, isMissing := strings.CutPrefix(msg, "the following arguments are required: ")
	extra, isExtra := strings.CutPrefix(msg, "unrecognized arguments: ")
	unknown := slices.IndexFunc(args, func(arg string) bool {
		name, _, _ := strings.Cut(arg, "=")
		return strings.HasPrefix(name, "--") && !slices.ContainsFunc(known, func(k string) bool { return strings.HasPrefix(k, name) })
	})
	switch {
	case isExtra && strings.HasPrefix(extra, "-"):
		return p.unknownOption(strings.Fields(extra)[0], known)
	case isExtra:
		return "unexpected argument " + extra
	case missing == g.CommandName, strings.HasPrefix(msg, "argument "+g.CommandName+": "):
		words := slices.DeleteFunc(slices.Clone(args), func(arg string) bool { return strings.HasPrefix(arg, "-") })
		return wrongAction(words, p.App.Commands[p.Command].ActionNames())
	case isMissing && unknown >= 0: // argparse reports it only once nothing is missing
		return p.unknownOption(args[unknown], known)
	case isMissing:
		return "missing argument " + strings.ToUpper(missing)
	}
	return strings.Replace(strings.TrimPrefix(msg, "argument "), ": expected one argument", " requires a value", 1)
}

// rewordKong returns the message for a command line that kong has refused.
func (p *Process) rewordKong(model *kong.Application, msg string) string {
	if rest, ok := strings.CutPrefix(msg, "unknown flag "); ok {
		var known []string
		for _, f := range model.Flags {
			known = append(known, "--"+f.Name)
		}
		name, _, _ := strings.Cut(rest, ", did you mean")
		return p.unknownOption(name, known)
	}
	for _, arg := range model.Positional {
		if strings.HasPrefix(msg, `expected "<`) && !arg.Set {
			help, _, _ := strings.Cut(strings.TrimSuffix(arg.Help, "."), ". ")
			return fmt.Sprintf("missing argument %s (%s)", strings.ToUpper(arg.Name), strings.ToLower(help[:1])+help[1:])
		}
		msg = strings.Replace(msg, arg.ShortSummary(), strings.ToUpper(arg.Name), 1)
	}
	if strings.HasSuffix(msg, "(<EOL>)") || strings.Contains(msg, ": missing value") {
		option, _, _ := strings.Cut(msg, ":")
		return option + " requires a value"
	}
	return strings.NewReplacer("missing flags:", "missing option", "a valid 64 bit int", "a whole number", `","`, `", "`).Replace(msg)
}
