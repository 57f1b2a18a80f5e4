package plan

import (
	"encoding/json"
	"slices"
	"strconv"
	"strings"

	"volant/controller/project/lang/playbook"
	"volant/controller/report/record"
)

// maxInline is the length up to which arguments follow the name of a resource on its line.
const maxInline = 60

// argument is one argument of an entry.
type argument struct {
	name, text string
	items      []string // of a list of texts
	structured bool     // text is JSON
}

// arguments are in the order of Entry.Args.
type arguments []argument

// parseArguments reads Entry.Args. Of a text that was cut, it returns the complete arguments and then the rest.
func parseArguments(text string) (args arguments) {
	decoder := json.NewDecoder(strings.NewReader(text))
	done := int64(0)
	for token, err := decoder.Token(); err == nil && token == json.Delim('{') && decoder.More(); done = decoder.InputOffset() {
		var raw json.RawMessage
		key, _ := decoder.Token()
		name, ok := key.(string)
		if !ok || decoder.Decode(&raw) != nil {
			break
		}
		a := argument{name: name, text: string(raw), structured: true}
		switch {
		case a.text == "null":
			continue
		case json.Unmarshal(raw, &a.text) == nil:
			a.structured = false
		case json.Unmarshal(raw, &a.items) != nil:
			a.items = nil
		}
		args = append(args, a)
	}
	if rest := text[done:]; rest != "" && rest != "}" && rest != "{}" {
		args = append(args, argument{name: "arguments", text: strings.TrimPrefix(rest, ","), structured: true})
	}
	return args
}

func (args arguments) find(name string) int {
	return slices.IndexFunc(args, func(a argument) bool { return a.name == name })
}

// get returns the first of the arguments that exists.
func (args arguments) get(names ...string) argument {
	for _, name := range names {
		if i := args.find(name); i >= 0 {
			return args[i]
		}
	}
	return argument{}
}

// take removes and returns the first of the arguments that exists.
func (args *arguments) take(names ...string) argument {
	a := args.get(names...)
	if a.name != "" {
		*args = slices.DeleteFunc(*args, func(other argument) bool { return other.name == a.name })
	}
	return a
}

// takeIf removes an argument if it has one of the values.
func (args *arguments) takeIf(name string, values ...string) bool {
	return slices.Contains(values, args.get(name).text) && args.take(name).name != ""
}

// takeBool removes an argument if it is a boolean, and returns the word for its value. Otherwise it returns "".
func (args *arguments) takeBool(name, yes, no string) string {
	text := args.get(name).text
	set, ok := playbook.ToBool(text)
	if !ok || text == "" {
		return ""
	}
	args.take(name)
	if set {
		return yes
	}
	return no
}

// drop removes arguments that the diff expresses. It cannot express an unknown value.
func (args *arguments) drop(names ...string) {
	*args = slices.DeleteFunc(*args, func(a argument) bool {
		return slices.Contains(names, a.name) && !strings.Contains(a.text, UnknownValue)
	})
}

// add appends an argument unless it is empty.
func (args *arguments) add(name, text string) {
	if text != "" {
		*args = append(*args, argument{name: name, text: text})
	}
}

// format returns the arguments as key=value: for the line of the resource if they are short, and
// otherwise for the lines below it. Texts of several lines are always below.
func (args arguments) format() (inline string, below []string) {
	var pairs []string
	for _, a := range args {
		name, text := record.Cell(quote(a.name)), a.text
		if strings.IndexAny(name, "+-|") == 0 {
			name = strconv.Quote(name)
		}
		switch {
		case len(a.items) > 0 && !slices.ContainsFunc(a.items, func(item string) bool { return quote(item) != item || strings.Contains(item, ",") }):
			text = strings.Join(a.items, ",")
		case a.structured:
		case strings.Contains(strings.TrimSuffix(text, "\n"), "\n"):
			below = append(append(below, name+":"), textLines(text)...)
			continue
		default:
			text = quote(text)
		}
		pairs = append(pairs, name+"="+record.Cell(text))
	}
	inline = strings.Join(pairs, " ")
	if len(inline) > maxInline {
		return "", slices.Insert(below, 0, inline)
	}
	return inline, below
}

// label returns the value as the name of a resource.
func (a argument) label() string {
	text := a.text
	if len(a.items) > 0 {
		text = strings.Join(a.items, ", ")
	}
	return oneLine(text)
}

// oneLine escapes a text that has line breaks or other control characters.
func oneLine(text string) string {
	if record.Cell(text) != text {
		return strconv.Quote(text)
	}
	return text
}

// quote returns a text as one word.
func quote(text string) string {
	switch {
	case text == UnknownValue:
		return text
	case text == "", record.Cell(text) != text, strings.Contains(text, "'"):
		return strconv.Quote(text)
	case strings.ContainsAny(text, ` "`):
		return "'" + text + "'"
	}
	return text
}

// textLines returns a text as lines for Resource.Details.
func textLines(text string) (lines []string) {
	for line := range strings.Lines(record.Printable(text)) {
		lines = append(lines, strings.TrimRight("| "+line, " \n"))
	}
	return lines
}
