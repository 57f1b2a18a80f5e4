package sshconfig

import (
	"fmt"
	"strings"
)

// Command holds the parsed options of an ssh command line.
type Command struct {
	Options [][2]string // keyword in lower case, value; of most keywords the first counts
	File    string      // -F; "none" for no file at all
}

// Short options of ssh that stand for a keyword, and other short options that take a value.
var (
	shortKeywords = map[byte]string{
		'i': "identityfile", 'p': "port", 'l': "user", 'J': "proxyjump", 'b': "bindaddress", 'B': "bindinterface",
		'S': "controlpath", 'c': "ciphers", 'm': "macs", 'I': "pkcs11provider", 'w': "tunneldevice", 'P': "tag",
		'L': "localforward", 'R': "remoteforward", 'D': "dynamicforward",
	}
	shortValues  = "EeOQW"
	flagKeywords = map[byte][2]string{
		'4': {"addressfamily", "inet"}, '6': {"addressfamily", "inet6"}, 'A': {"forwardagent", "yes"},
		'a': {"forwardagent", "no"}, 'K': {"gssapiauthentication", "yes"},
	}
)

// Parse reads the words of an ssh command line before the host.
func (c *Command) Parse(words []string) error {
	for i := 0; i < len(words); i++ {
		w := words[i]
		if len(w) < 2 || w[0] != '-' {
			return fmt.Errorf("unexpected argument %q", w)
		}
		for j := 1; j < len(w); j++ { // short options may be joined: -Cq
			o := w[j]
			if kv, ok := flagKeywords[o]; ok {
				c.Options = append(c.Options, kv)
				continue
			}
			keyword := shortKeywords[o]
			if keyword == "" && o != 'o' && o != 'F' && strings.IndexByte(shortValues, o) < 0 {
				continue // a flag such as -C or -q
			}
			value := w[j+1:]
			if value == "" {
				if i++; i == len(words) {
					return fmt.Errorf("option -%c requires an argument", o)
				}
				value = words[i]
			}
			if err := c.option(o, keyword, value); err != nil {
				return err
			}
			break
		}
	}
	return nil
}

func (c *Command) option(o byte, keyword, value string) error {
	switch {
	case o == 'F':
		c.File = value
	case o == 'o':
		k, v := splitKeyword(value)
		if k == "" || v == "" {
			return fmt.Errorf("option %q has no value", value)
		}
		c.Options = append(c.Options, [2]string{k, v})
	case keyword != "":
		c.Options = append(c.Options, [2]string{keyword, quote(value)})
	}
	return nil
}

// quote quotes a value as one word of ssh_config.
func quote(value string) string {
	if strings.ContainsAny(value, blank+`"'\#`) {
		return `"` + strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace(value) + `"`
	}
	return value
}
