package plan

import (
	"cmp"
	"strings"

	"volant/controller/project/lang/playbook"
	"volant/internal/lazyregexp"
	"volant/internal/py/value"
)

// explanation returns a sentence that helps to judge an entry with little to show, or "".
func (c *Collector) explanation(it *Item, t *Trial, f finding) string {
	text, limit := "", maxLabel
	loop, _ := it.Task.Keywords.Value(playbook.Loop).(*value.Template)
	message := value.Str(cmp.Or(it.Outcome.Value.Lookup("msg"), "unknown"))
	switch {
	case f.caveat == caveatFails:
		text = "Error: " + cmp.Or(t.Findings.Obstacle, message)
	case f.caveat == caveatMayFail:
		text = "Now: " + message
	case loop != nil && t.Loop.Level >= Predicted && !it.terms().knownSubject():
		text = "For each of " + loop.Text
	case t.Content.Level > Certain && t.evaluated(it) && t.Changed:
		return "The diff is one possible result: apply does not hold the task to it."
	default:
		limit, text = maxMessage, it.unknownSources()
	}
	if text == "" {
		return ""
	}
	text = strings.Join(strings.Fields(c.secrets.Task(it.Host, nil).Message(text)), " ")
	return strings.TrimSuffix(shortened(strings.ReplaceAll(text, ". ", "; "), limit), ".") + "."
}

// plainExpression matches a template that is only a variable or one of its attributes.
var plainExpression = lazyregexp.New(`^\{\{[\w\s.]*\}\}\s*$`)

// unknownSources says how the arguments are written of which no part is known.
func (it *Item) unknownSources() string {
	var sources []string
	for name, v := range it.Args.All() {
		written, ok := it.Task.Args.Lookup(name).(*value.Template)
		if ok && v == UnknownValue && !plainExpression.MatchString(written.Text) {
			sources = append(sources, written.Text)
		}
	}
	if sources == nil {
		return ""
	}
	return "From " + strings.Join(sources, " and ")
}
