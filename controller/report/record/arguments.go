package record

import (
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"volant/internal/lazyregexp"
)

// withValue are the short options that take a value, besides -e and -a.
const withValue = "iltfucTMmBP"

// secretOption reports whether an argument is an option whose value is variables (-e) or
// arguments of a module (-a), and where in it the value begins: at its end for one that
// follows.
func secretOption(arg string) (option byte, at int) {
	if long, ok := strings.CutPrefix(arg, "--"); ok {
		name, _, joined := strings.Cut(long, "=")
		at = len("--") + len(name)
		if joined {
			at++
		}
		switch { // options may be shortened
		case name == "":
		case strings.HasPrefix("extra-vars", name):
			return 'e', at
		case strings.HasPrefix("args", name):
			return 'a', at
		}
		return 0, 0
	}
	if !strings.HasPrefix(arg, "-") {
		return 0, 0
	}
	for i := 1; i < len(arg); i++ { // several may stand together, as in -be
		switch c := arg[i]; {
		case c == 'e' || c == 'a':
			return c, i + 1
		case strings.IndexByte(withValue, c) >= 0:
			return 0, 0
		}
	}
	return 0, 0
}

// Arguments is a command line without the values of variables, of which only the names
// stay, and without passwords.
func Arguments(args []string) []string {
	out := make([]string, len(args))
	var before byte // the option that the next argument belongs to
	for i, a := range args {
		if before != 0 {
			out[i], before = hideValues(before, a), 0
			continue
		}
		option, at := secretOption(a)
		switch {
		case option == 0:
		case at == len(a) && !strings.HasSuffix(a, "="):
			before = option
		default:
			a = a[:at] + hideValues(option, a[at:])
		}
		out[i] = a
	}
	return out
}

// RefusedArguments hides the values of options that are named like secrets. In a valid command line, they name files.
func RefusedArguments(args []string) []string {
	out := slices.Clone(args)
	for i, arg := range args {
		switch name, _, joined := strings.Cut(arg, "="); {
		case !strings.HasPrefix(name, "-") || !SecretName(name):
		case joined:
			out[i] = name + "=" + Hidden
		case i+1 < len(args) && !strings.HasPrefix(args[i+1], "-"):
			out[i+1] = Hidden
		}
	}
	return out
}

// commandLine is the command line of any program without its secrets.
func commandLine(text string) string {
	return strings.Join(Arguments(strings.Fields((&Masked{whole: true}).text(text, false))), " ")
}

var (
	quoted = lazyregexp.New(`"(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*'`)
	// given is the name of a variable that is given as name=value.
	given = lazyregexp.New(`(?:^|\s)=?([\w.\[\]-]+=)`)
)

func hideValues(option byte, text string) string {
	bare := strings.TrimSpace(text)
	switch {
	case option == 'a' && strings.HasPrefix(bare, "{") && !json.Valid([]byte(bare)):
		return Hidden
	case option == 'a' && strings.HasPrefix(bare, "{"):
		return (&Masked{whole: true}).json(text, false)
	case option == 'a':
		return (&Masked{whole: true}).text(text, false)
	case strings.HasPrefix(text, "@"):
		return text
	}
	bare = quoted.ReplaceAllString(bare, `""`)
	names := given.FindAllStringSubmatchIndex(bare, -1)
	if len(names) == 0 || names[0][0] != 0 { // YAML or JSON
		return Hidden
	}
	var out []string
	for _, at := range names {
		out = append(out, bare[at[2]:at[3]]+Hidden)
	}
	return strings.Join(out, " ")
}

// Ranges writes numbers as text, such as "0-4,7".
func Ranges(numbers []int) string {
	slices.Sort(numbers)
	numbers = slices.Compact(numbers)
	var b strings.Builder
	for i := 0; i < len(numbers); {
		end := i
		for end+1 < len(numbers) && numbers[end+1] == numbers[end]+1 {
			end++
		}
		if b.Len() > 0 {
			b.WriteByte(',')
		}
		if end == i {
			fmt.Fprintf(&b, "%d", numbers[i])
		} else {
			fmt.Fprintf(&b, "%d-%d", numbers[i], numbers[end])
		}
		i = end + 1
	}
	return b.String()
}

// Numbers reads what Ranges wrote, up to a number that is not in order or not below a
// limit.
func Numbers(text string, limit int) []int {
	var out []int
	next := 0
	for part := range strings.SplitSeq(text, ",") {
		first, last, more := strings.Cut(part, "-")
		from, err := strconv.Atoi(first)
		to := from
		if err == nil && more {
			to, err = strconv.Atoi(last)
		}
		if err != nil || from < next {
			break
		}
		for next = from; next <= to; next++ {
			if next >= limit {
				return out
			}
			out = append(out, next)
		}
	}
	return out
}

// Members are the hosts of a group.
func (h *Hosts) Members(group string) []string {
	var out []string
	for _, i := range Numbers(h.Groups[group], len(h.Hosts)) {
		out = append(out, h.Hosts[i])
	}
	return out
}
