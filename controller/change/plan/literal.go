package plan

import (
	"cmp"
	"io"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"

	"volant/controller/change/plan/redact"
	"volant/controller/project/lang/playbook"
	"volant/controller/project/lang/yaml"
	"volant/internal/lazyregexp"
	"volant/internal/py/value"
)

// withLiteralContent is withoutContent for a private file. It keeps the text that is written in the
// task, which anyone who reviews the project can read. hidden says that something is left out.
func withLiteralContent(it *Item, m *redact.Task, args *value.Dict) (shown *value.Dict, hidden bool) {
	shown, hidden = withoutContent(args)
	file := value.Str(cmp.Or(args.Lookup("dest"), args.Lookup("path"), args.Lookup("destfile"), args.Lookup("name")))
	if !hidden || redact.HoldsOnlySecrets(path.Base(file)) || mayBeEncrypted(it.Task.Pos.File) {
		return shown, hidden
	}
	hidden = false
	for name := range redact.Contents {
		if shown.Lookup(name) != redact.Hidden {
			continue
		}
		actual := value.Str(args.Lookup(name))
		text := m.PrivateContent(it.literalText(it.Task.Args.Lookup(name), actual), name)
		shown.Set(name, text)
		hidden = hidden || text != actual
	}
	return shown, hidden
}

// mayBeEncrypted reports whether a file of the controller is a vault, or cannot be read.
func mayBeEncrypted(name string) bool {
	f, err := os.Open(name)
	if err != nil {
		return true
	}
	defer func() { _ = f.Close() }() // it was only read
	head, err := io.ReadAll(io.LimitReader(f, 32))
	return err != nil || yaml.IsEncrypted(head)
}

var templateExpression = lazyregexp.New(`(?s)\{\{.*?\}\}`)

// literalText returns the parts of a rendered argument that are written in the task or in its loop.
// Any other value is replaced by its variable, or is hidden.
func (it *Item) literalText(written any, actual string) string {
	t, isTemplate := written.(*value.Template)
	switch {
	case written == nil: // it comes from module_defaults or a variable
		return redact.Hidden
	case !isTemplate:
		if slices.Equal(scalars(written), []string{actual}) {
			return actual
		}
		return redact.Hidden
	}
	parts, expressions := templateExpression.Regexp().Split(t.Text, -1), templateExpression.FindAllString(t.Text, -1)
	values := expressionValues(parts, actual)
	literals := append(scalars(it.Task.Keywords.Value(playbook.Loop)), it.Host, UnknownValue)
	isWhole := len(expressions) == 1 && strings.TrimSpace(strings.Join(parts, "")) == ""

	var text strings.Builder
	text.WriteString(parts[0])
	for i, expression := range expressions {
		switch {
		case values != nil && slices.Contains(literals, values[i]):
			text.WriteString(values[i])
		case isWhole:
			return redact.Hidden
		case plainExpression.MatchString(expression):
			text.WriteString(expression)
		default:
			text.WriteString(redact.Hidden)
		}
		text.WriteString(parts[i+1])
	}
	return text.String()
}

// expressionValues returns what stands between the parts of a template in its result, or nil.
func expressionValues(parts []string, result string) []string {
	quoted := make([]string, len(parts))
	for i, part := range parts {
		quoted[i] = regexp.QuoteMeta(part)
	}
	pattern, err := regexp.Compile(`(?s)^` + strings.Join(quoted, "(.*?)") + `$`)
	if err != nil {
		return nil
	}
	if m := pattern.FindStringSubmatch(result); m != nil {
		return m[1:]
	}
	return nil
}
