package jobs

import (
	"cmp"
	"encoding/json"
	"errors"
	"slices"
	"strings"
)

// Answers are stored as text, whatever the type of their prompt.

// ListAnswer returns the answer that selects some choices of a multiselect prompt.
func ListAnswer(choices []string) string {
	var text strings.Builder
	e := json.NewEncoder(&text)
	e.SetEscapeHTML(false)
	_ = e.Encode(append([]string{}, choices...)) // strings always encode
	return strings.TrimSpace(text.String())
}

// Selected returns the items of an answer to a multiselect prompt. They need not be choices.
func (p *Prompt) Selected(text string) []string {
	var raw []json.RawMessage
	switch {
	case text == "":
		return nil
	case !strings.HasPrefix(text, "["), slices.Contains(p.Choices, text), json.Unmarshal([]byte(text), &raw) != nil:
		return []string{text}
	}
	items := make([]string, len(raw))
	for i, item := range raw {
		items[i] = unquoted(item)
	}
	return items
}

// Answer returns the answer for a JSON value. Null is an empty answer.
func (p *Prompt) Answer(v any) (string, error) {
	raw, err := json.Marshal(v)
	switch {
	case err != nil, raw[0] == '{':
		return "", errors.New("the value must be a string, a number, a boolean or a list")
	case raw[0] == '[' && p.Type != Multiselect:
		return "", errors.New("the value cannot be a list")
	case raw[0] == 'n':
		return "", nil
	}
	return unquoted(raw), nil
}

// Normalize returns the form in which an answer is stored, so that equal answers have equal texts.
func (p *Prompt) Normalize(text string) string {
	switch cmp.Or(p.Declared, p.Type) {
	case Textarea:
		return strings.ReplaceAll(text, "\r\n", "\n") // browsers send CRLF
	case Multiselect:
		v, _ := p.Value(text) // an invalid answer is reported with the others
		if list, ok := v.([]string); ok {
			return ListAnswer(list)
		}
	}
	return text
}

// unquoted returns the content of a JSON string, and any other JSON as it is.
func unquoted(raw json.RawMessage) string {
	text := string(raw)
	_ = json.Unmarshal(raw, &text) // fails for other types
	return text
}
