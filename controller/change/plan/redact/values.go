package redact

import (
	"fmt"
	"math"
	"strings"

	"volant/controller/project/secrecy"
	"volant/internal/py/value"
)

// Bounds of what is shown of arguments.
const (
	maxValue = 256 << 10 // bytes of one text
	maxTotal = 2 << 20   // beyond this many bytes of texts, each further one has at most minValue
	minValue = 1 << 10
)

var (
	// Contents are the arguments of modules that become part of a file.
	Contents = setOf("content line block replace value values")

	scripts  = setOf("_raw_params cmd command argv job script validate stdin")
	requests = setOf("body headers")
)

// Arguments describes how the arguments of a module are masked.
type Arguments struct {
	// Shell says that a shell may read the module's command line.
	Shell bool
	// Secret are the options, at any depth, that are hidden whatever their names and values.
	Secret map[string]bool
	// Masked says that the arguments are masked already, and only more secrets are known.
	Masked bool
}

// encoder masks the parts of one value.
type encoder struct {
	*Task
	Arguments
	size int
	cut  bool
	// masked, unless nil, reports whether a text is hidden elsewhere in the entry.
	masked func(string) bool
}

// JSON returns the masked arguments as a JSON object. cut says that a text in it was shortened.
func (t *Task) JSON(args *value.Dict, a Arguments) (object string, cut bool) {
	e := &encoder{Task: t, Arguments: a}
	if !a.Masked {
		t.Variable("", args)
	}
	masked := value.NewDict(args.Len())
	for key, v := range args.All() {
		name := strings.ToValidUTF8(value.Str(key), "?")
		masked.Set(name, e.entry(args, name, v, e.kindOf(name), false, 0))
	}
	return compact(masked), e.cut
}

// Label masks the label of a loop's item. shown is what JSON returned for the item's arguments.
func (t *Task) Label(label any, args *value.Dict, shown string) string {
	t.Variable("", label)
	e := &encoder{Task: t}
	e.masked = func(s string) (inArguments bool) {
		walk(args, false, 0, func(leaf any, _ bool) { inArguments = inArguments || strings.Contains(value.Str(leaf), s) })
		quoted := compact(s)
		return inArguments && len(quoted) > 2 && !strings.Contains(shown, quoted[1:len(quoted)-1])
	}
	masked := e.value(label, data, false, 0)
	text, ok := masked.(string)
	if !ok {
		return compact(masked)
	}
	return text
}

func compact(v any) string {
	text, _ := value.EncodeJSON(v, value.JSONStyle{Indent: -1, Item: ",", Key: ":", Raw: true}) // encoder.value returns only what JSON has
	return text
}

func (e *encoder) kindOf(option string) kind {
	switch {
	case option == "argv", scripts[option] && !e.Shell:
		return command
	case scripts[option]:
		return shell
	case requests[option]:
		return request
	case secrecy.Destinations[option]:
		return destination
	case Contents[option] && !strings.HasPrefix(option, "value"):
		return content
	}
	return data
}

// key masks a key, and keeps it distinct from those in d.
func (e *encoder) key(d *value.Dict, name string) string {
	key := strings.ToValidUTF8(e.mask(name, destination, false), "?")
	if d.Has(key) {
		return fmt.Sprintf("%s (%d)", key, d.Len()+1)
	}
	return key
}

// entry masks the value under a key of d.
func (e *encoder) entry(d *value.Dict, key string, v any, k kind, secret bool, depth int) any {
	if !e.Secret[key] || v == nil || noPassword[value.Str(v)] {
		return e.value(v, k, secrecy.SecretEntry(d, key, secret), depth)
	}
	walk(v, true, depth, e.note)
	return e.hideFrom(value.Str(v), 0)
}

// noPassword are the values that remove or lock a password.
var noPassword = map[string]bool{"": true, "!": true, "!!": true, "*": true}

// hideFrom hides a text from an offset on, apart from unknown values.
func (t *Task) hideFrom(s string, offset int) string {
	x := &text{s: strings.ReplaceAll(s, t.unknown, unknownMark)}
	x.hide(offset, len(x.s))
	return strings.ReplaceAll(x.String(), unknownMark, t.unknown)
}

// value masks v. secret says that it stands under the name of a secret.
func (e *encoder) value(v any, k kind, secret bool, depth int) any {
	if depth > maxDepth {
		e.cut = true
		return "..."
	}
	switch v := v.(type) {
	case nil, bool:
		return v
	case *value.Vault:
		return Hidden
	case *value.Dict:
		masked := value.NewDict(v.Len())
		for key, item := range v.All() {
			name := value.Str(key)
			masked.Set(e.key(masked, name), e.entry(v, name, item, k, secret, depth+1))
		}
		return masked
	case *value.List:
		return e.list(v.Items, k, secret, depth)
	case value.Tuple:
		return e.list(v, k, secret, depth)
	case int64:
		if e.text(value.Str(v), k, secret && v > 999) == value.Str(v) {
			return v
		}
		return Hidden
	case float64:
		if !secret && !math.IsNaN(v) && !math.IsInf(v, 0) {
			return v
		}
	}
	return e.text(value.Str(v), k, secret)
}

func (e *encoder) list(items []any, k kind, secret bool, depth int) *value.List {
	masked := value.ListOf()
	line := "" // the end of the earlier words of a command
	for _, item := range items {
		word, isText := value.Text(item)
		if k < command || !isText || secret {
			masked.Items = append(masked.Items, e.value(item, k, secret, depth+1))
			continue
		}
		// A word is masked in its command line, and quoted there so that it stays one word.
		quote := ""
		if strings.ContainsAny(word, " \t\n") {
			quote = "'"
		}
		shown := e.text(line+quote+word+quote, command, false)
		shown, ok := strings.CutPrefix(shown, e.mask(line, command, !e.Masked)+quote)
		shown = strings.TrimSuffix(shown, quote)
		if !ok {
			shown = e.text(word, data, false)
		}
		masked.Items = append(masked.Items, shown)
		line += quote + word + quote + " "
		line = strings.ToValidUTF8(line[max(0, len(line)-window):], "")
	}
	return masked
}

func (e *encoder) text(s string, k kind, secret bool) string {
	if k == content {
		k = kindOfFile(s)
	}
	if e.Masked {
		return e.mask(s, k, false)
	}
	if secret && s != "" && !secrecy.IsPublic(s) && (k == request || !secrecy.Code.MatchString(s)) {
		return e.hideFrom(s, len(scheme.FindString(s)))
	}
	if e.masked != nil && s != "" && e.masked(s) {
		return Hidden
	}
	limit := max(minValue, min(maxValue, maxTotal-e.size))
	shown := e.mask(e.withoutBlocks(s[:min(len(s), limit+maxSecret)]), k, true)
	if len(s) > limit+maxSecret { // the last part is dropped, since it may end within a secret
		shown = shown[:max(0, len(shown)-maxSecret)]
		shown, e.cut = fmt.Sprintf("%s... [%d more bytes]", shown, len(s)-limit), true
	}
	e.size += len(shown)
	return strings.ToValidUTF8(shown, "?")
}
