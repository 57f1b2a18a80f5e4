package notify

import (
	"cmp"
	"encoding/json"
	"errors"
	"io"
	"strings"
	"text/template"
)

// examples are the built-in templates that settings can name. Each shows text from hosts and users literally,
// without mentions, links or colors.
var examples = map[string]string{
	"json":       `{{json .}}`,
	"slack":      `{"text": {{json (printf "%s\n%s\n%s" (escape .Title) (escape .Text) .URL)}}, "mrkdwn": false, "link_names": false, "unfurl_links": false}`,
	"mattermost": `{"text": {{json (printf "%s\n%s" (code (printf "%s\n%s" .Title .Text)) .URL)}}}`,
	"teams": `{"type": "message", "attachments": [{"contentType": "application/vnd.microsoft.card.adaptive", "content": {
  "$schema": "http://adaptivecards.io/schemas/adaptive-card.json", "type": "AdaptiveCard", "version": "1.4",
  "body": [
    {"type": "RichTextBlock", "inlines": [{"type": "TextRun", "weight": "bolder", "text": {{json .Title}}}]},
    {"type": "RichTextBlock", "inlines": [{"type": "TextRun", "text": {{json (printf "%s " .Text)}}}]}],
  "actions": [{"type": "Action.OpenUrl", "title": "Open", "url": {{json .URL}}}]}}]}`,
	"ntfy": "{{.Title}}\n{{with .Text}}{{.}}\n{{end}}{{.URL}}",
}

// functions are those of the templates.
var functions = template.FuncMap{
	"json":   asJSON,
	"escape": strings.NewReplacer("&", "&amp;", "<", "&lt;", ">", "&gt;").Replace,
	"code":   code,
	"join":   strings.Join,
}

func asJSON(v any) (string, error) {
	b, err := json.Marshal(v)
	return string(b), err
}

// code returns a Markdown code block that shows a text literally.
func code(text string) string {
	longest, n := 0, 0
	for _, r := range text {
		if r != '`' {
			n = 0
			continue
		}
		n++
		longest = max(longest, n)
	}
	fence := strings.Repeat("`", max(3, longest+1))
	return fence + "\n" + strings.TrimRight(text, "\n") + "\n" + fence
}

// parse parses a template, or looks one up by name, and tests it.
func parse(text string) (*template.Template, error) {
	if !strings.Contains(text, "{{") {
		known, ok := examples[cmp.Or(text, "json")]
		if !ok {
			return nil, errors.New("must be json, slack, teams, mattermost, ntfy or a Go template containing {{")
		}
		text = known
	}
	t, err := template.New("").Funcs(functions).Parse(text)
	if err != nil {
		return nil, errors.New("cannot be parsed: " + strings.TrimPrefix(err.Error(), "template: "))
	}
	if err := t.Execute(io.Discard, &Notification{}); err != nil {
		return nil, errors.New("cannot be rendered: " + strings.TrimPrefix(err.Error(), "template: "))
	}
	return t, nil
}
