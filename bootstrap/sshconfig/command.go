package sshconfig

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// Command holds the parsed options of an ssh command line.
type Command struct {
	Options [][2]string // keyword in lower case, value; of most keywords the first counts
	File    string      // -F; "none" for no file at all
	Refused string      // an option with which no task could run, such as "-W"
	Unknown []string    // the options that Options lacks
}

// Parse reads the words of an ssh command line before the host.
func (c *Command) Parse(words []string) error {
	for i := 0; i < len(words); i++ {
		w := words[i]
		if len(w) < 2 || w[0] != '-' {
			return fmt.Errorf("unexpected argument %q", w)
		}
		for j := 1; j < len(w); j++ { // short options may be joined: -Cq
			o, argument := LookupOption(w[j]), ""
			if o == nil {
				c.Unknown = append(c.Unknown, "-"+w[j:j+1])
				continue
			}
			if o.Argument {
				argument, j = w[j+1:], len(w)
				if argument == "" {
					if i++; i == len(words) {
						return fmt.Errorf("option -%c requires an argument", o.Letter)
					}
					argument = words[i]
				}
			}
			if err := c.option(o, argument); err != nil {
				return err
			}
		}
	}
	return nil
}

func (c *Command) option(o *Option, argument string) error {
	switch {
	case o.Letter == 'F':
		c.File = argument
	case o.Letter == 'o':
		k, v := splitKeyword(argument)
		if k == "" || v == "" {
			return fmt.Errorf("option %q has no value", argument)
		}
		c.Options = append(c.Options, [2]string{k, v})
	case o.Support == Refused:
		c.Refused = "-" + string(o.Letter)
	case o.Keyword == "" || Lookup(o.Keyword).Support == NoEffect:
	case !o.Argument: // it overrides what came before, so "-x -X" forwards the display
		c.Options = slices.Insert(c.Options, 0, [2]string{o.Keyword, o.Value})
	default:
		c.Options = append(c.Options, [2]string{o.Keyword, cmp.Or(o.Value, quote(argument))})
	}
	return nil
}

// WithoutFlag returns the words of a valid command line without an option that takes no argument.
func WithoutFlag(words []string, letter byte) []string {
	var kept []string
	isArgument := false
	for _, w := range words {
		if isArgument {
			kept, isArgument = append(kept, w), false
			continue
		}
		end := 1 // of the options without an argument
		for ; end < len(w); end++ {
			if o := LookupOption(w[end]); o != nil && o.Argument {
				break
			}
		}
		isArgument = end == len(w)-1
		if w = strings.ReplaceAll(w[:end], string(letter), "") + w[end:]; w != "-" {
			kept = append(kept, w)
		}
	}
	return kept
}

// quote quotes a value as one word of ssh_config.
func quote(value string) string {
	if strings.ContainsAny(value, blank+`"'\#`) {
		return `"` + strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace(value) + `"`
	}
	return value
}
