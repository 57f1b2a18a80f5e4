package cli

import (
	"errors"
	"fmt"
	"io"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/alecthomas/kong"

	"volant/controller/project/inventory"
	"volant/internal/py/argparse"
)

// Parse reads args into the struct that options points to. The command's page is its
// --help. Passwords that were given in place of files are overwritten in args and p.Args.
func Parse(p *Process, options any, description string, args []string) error {
	if p.Describe != nil {
		return p.Describe(options)
	}
	out := &strings.Builder{}
	done := -1
	k, err := kong.New(options, kong.Name(p.Name), kong.Description(description), kong.Writers(out, io.Discard),
		kong.Exit(func(code int) {
			if done < 0 {
				done = code
			}
		}), kong.Help(p.help))
	if err != nil {
		return fmt.Errorf("building the options of %s: %w", p.Name, err)
	}
	args = p.allHelp(args)
	if g := p.App.Commands[p.Command].Grammar; g != nil {
		if args, err = p.grammatical(*g, k.Model, args); err != nil {
			return err
		}
	}
	ctx, err := k.Parse(args)
	p.locked = slices.ContainsFunc(k.Model.Flags, func(f *kong.Flag) bool { return f.Name == "locked" && f.Target.Bool() })
	if done >= 0 {
		_, _ = io.WriteString(p.Stdout, out.String())
		return &Exit{Code: done}
	}
	if refused, ok := errors.AsType[*kong.ParseError](err); ok {
		action, _ := p.App.Commands[p.Command].Page.FindAction(arguments(refused.Context))
		return p.refuse(action.Name, p.rewordKong(k.Model, withoutSecrets(err.Error(), args, args)))
	}
	p.Arguments, p.optionsSet = arguments(ctx), nil
	action, _ := p.App.Commands[p.Command].Page.FindAction(p.Arguments)
	for _, path := range ctx.Path {
		if path.Flag != nil && (!path.Flag.Target.IsZero() || slices.Contains(strings.Fields(action.Refuses), path.Flag.Name)) {
			p.optionsSet = append(p.optionsSet, path.Flag.Name)
		}
	}
	if err == nil && p.ownName() && slices.ContainsFunc(ctx.Path, isEmptyLimit) {
		return UsageError("--limit is empty; omit it to select all hosts")
	}
	return err
}

// isEmptyLimit reports whether an option is a --limit that names nothing, as when a script passes
// a variable that is not set.
func isEmptyLimit(option *kong.Path) bool {
	if option.Flag == nil || option.Flag.Name != "limit" {
		return false
	}
	limit := reflect.Indirect(option.Flag.Target)
	return limit.Kind() == reflect.String && len(inventory.SplitPatterns(limit.String())) == 0
}

// arguments returns the positional arguments that kong has read.
func arguments(ctx *kong.Context) (words []string) {
	for _, path := range ctx.Path {
		if path.Positional == nil {
			continue
		}
		value := reflect.Indirect(ctx.Value(path)).Interface()
		if list, ok := value.([]string); ok {
			return append(words, list...)
		}
		words = append(words, fmt.Sprint(value))
	}
	return words
}

// grammatical reads args by the grammar of one of ansible-core's commands,
// which decides what is refused and how, and returns them written out in full.
// Options of the model that the grammar lacks are Volant's own.
func (p *Process) grammatical(g argparse.Parser, model *kong.Application, args []string) ([]string, error) {
	g.Prog = p.Name
	g.Options = append(slices.Clone(g.Options), p.ownGrammar(g, model)...)
	if p.Optional {
		g.Arguments = slices.Clone(g.Arguments)
		for i := range g.Arguments {
			g.Arguments[i].Nargs = '*'
		}
	}
	p.Grammar = &g
	r, err := p.parseHidingPasswords(&g, args)
	var refused *argparse.Error
	switch {
	case errors.As(err, &refused) && p.ownName():
		return nil, p.refuse("", p.rewordArgparse(&g, refused.Msg, args))
	case refused != nil:
		return nil, p.Refuse(refused.Parser, refused.Msg)
	case err != nil:
		return nil, err
	case r.Help != nil:
		if r.Command != "" {
			return []string{r.Command, "--help"}, nil
		}
		return []string{"--help"}, nil
	case r.Version:
		if p.lock != nil && p.lock.use != 0 {
			p.lock.use = LockIfInstalled
		}
		j, err := Configure(p, 0)
		if err != nil {
			return nil, err
		}
		_, err = fmt.Fprintln(p.Stdout, j.banner())
		return nil, errors.Join(err, &Exit{})
	}
	p.Action = r.Command
	var full []string
	if r.Command != "" {
		full = append(full, r.Command)
	}
	for _, o := range r.Options {
		p.optionsGiven = append(p.optionsGiven, o.Name)
		long := o.Option.Names[0]
		for _, n := range o.Option.Names {
			if strings.HasPrefix(n, "--") {
				long = n
				break
			}
		}
		p.LongOptions = append(p.LongOptions, long)
		if o.Option.Kind == argparse.Value || o.Option.Kind == argparse.Optional && o.Value != "" {
			long += "=" + o.Value
		}
		full = append(full, long)
	}
	return append(append(full, "--"), r.Arguments...), nil
}

// ownGrammar are the options of the model that g lacks. Under the names of ansible-core's commands
// they are accepted but not listed.
func (p *Process) ownGrammar(g argparse.Parser, model *kong.Application) []argparse.Option {
	known := map[string]bool{}
	for _, o := range g.Options {
		for _, n := range o.Names {
			known[n] = true
		}
	}
	var own []argparse.Option
	for _, f := range model.Flags {
		if known["--"+f.Name] || len(g.Commands) > 0 {
			continue
		}
		o := argparse.Option{Names: []string{"--" + f.Name}, Exact: true, Unlisted: !p.ownName()}
		for _, alias := range f.Aliases {
			o.Names = append(o.Names, "--"+alias)
		}
		for choice := range strings.SplitSeq(f.Tag.Enum, ",") {
			if choice != "" { // where it is not given
				o.Choices = append(o.Choices, choice)
			}
		}
		switch {
		case f.IsBool() && f.Target.Kind() != reflect.Bool: // it may stand alone
			o.Kind = argparse.Optional
		case f.IsBool():
			o.Kind = argparse.Flag
		default:
			o.Metavar = strings.ToUpper(strings.ReplaceAll(f.Name, "-", "_"))
		}
		own = append(own, o)
	}
	return own
}

// columns is the width of the terminal as Python sees it.
func (p *Process) columns() int {
	if s, ok := p.Getenv("COLUMNS"); ok {
		if n, err := strconv.Atoi(strings.TrimSpace(s)); err == nil && n > 0 {
			return n
		}
	}
	if p.width > 0 {
		return p.width
	}
	return 80
}

// Gave reports whether the command line has an option, even with an empty value.
func (p *Process) Gave(option string) bool { return slices.Contains(p.LongOptions, option) }
