package cli

import (
	"errors"
	"os"
	"slices"
	"strconv"
	"strings"

	"volant/controller/report/record"
	"volant/internal/py/argparse"
	"volant/internal/py/value"
)

// parseHidingPasswords is g.Parse, but neither its results nor args and p.Args keep a password.
func (p *Process) parseHidingPasswords(g *argparse.Parser, args []string) (*argparse.Result, error) {
	r, err := g.Parse(args)
	if err == nil && p.Optional { // --resume parses again, in the directory of its run
		return r, nil
	}
	given := slices.Clone(args)
	options := p.hidePasswords(g, args)
	p.hidePasswords(g, p.Args)
	if refused, ok := errors.AsType[*argparse.Error](err); ok {
		refused.Msg = withoutSecrets(refused.Msg, given, args)
	}
	if err != nil || len(options) == 0 {
		return r, err
	}
	for _, name := range options {
		p.Warn("The value of " + name + " is hidden, because it names no file. Give a password in a file or at a prompt.")
	}
	return g.Parse(args)
}

// hidePasswords overwrites the values in args that are probably passwords, and returns their options.
// --become-password=X abbreviates --become-password-file=X, so X would be shown and recorded as a file
// name. Only a value that names no file is replaced, so the command ends as it would have.
func (p *Process) hidePasswords(g *argparse.Parser, args []string) (options []string) {
	known := optionNames(g, args)
	for i, arg := range args {
		if arg == "--" {
			break
		}
		name, text, joined := strings.Cut(arg, "=")
		switch {
		case !abbreviatesPasswordFile(name, known):
			continue
		case joined && !p.isPasswordSource(text):
			args[i] = name + "=" + record.Hidden
		case joined || i+1 == len(args) || p.isPasswordSource(args[i+1]):
			continue
		default:
			args[i+1] = record.Hidden
		}
		options = append(options, name)
	}
	return options
}

// abbreviatesPasswordFile reports whether name is the start of an option for a password file, at least
// up to the p of "password".
func abbreviatesPasswordFile(name string, known []string) bool {
	return strings.Contains(strings.TrimLeft(name, "-"), "-p") && !slices.Contains(known, name) &&
		slices.ContainsFunc(known, func(k string) bool {
			return strings.HasPrefix(k, name) && strings.Contains(k, "-pass") && strings.HasSuffix(k, "-file")
		})
}

// isPasswordSource reports whether an option for a password file can use text.
func (p *Process) isPasswordSource(text string) bool {
	expanded := os.Expand(text, func(name string) string { // as the vault does
		v, _ := p.Getenv(name)
		return v
	})
	return slices.Contains([]string{"", "-", "prompt"}, text) || slices.ContainsFunc([]string{text, expanded}, func(path string) bool {
		st, err := os.Stat(p.Environment().Absolute(path))
		return err == nil && !st.IsDir()
	})
}

// withoutSecrets removes the values of options that are named like secrets from a parser's error message
// about args, and those that are hidden in shown, which is a copy of args.
func withoutSecrets(msg string, args, shown []string) string {
	for i, hidden := range record.RefusedArguments(shown) {
		name, text, joined := strings.Cut(args[i], "=")
		switch {
		case hidden == args[i]:
		case joined && hidden == name+"="+record.Hidden: // kong quotes an invalid boolean in lower case
			msg = strings.NewReplacer(args[i], hidden, value.Repr(text), record.Hidden, strconv.Quote(strings.ToLower(text)), record.Hidden).Replace(msg)
		default:
			msg = strings.ReplaceAll(msg, args[i-1]+" "+args[i], args[i-1]+" "+hidden)
		}
	}
	return msg
}
