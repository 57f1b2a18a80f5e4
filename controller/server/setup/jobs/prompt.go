package jobs

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"math"
	"math/big"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"go.yaml.in/yaml/v4"

	"volant/controller/project/yamlfile"
	"volant/controller/report/record"
)

// Prompt is a variable that is chosen when a job is started.
type Prompt struct {
	Text    string   `yaml:"text" doc:"The label of the prompt"`
	Type    Kind     `yaml:"type" doc:"text, textarea, number, bool, choice, multiselect or secret; default: text, or choice if it has choices"`
	Default any      `yaml:"default" doc:"The value to use if the requester gives none"`
	Choices []string `yaml:"choices" doc:"The allowed values"`
	Needed  bool     `yaml:"required" doc:"Reject an empty value"`
	Min     *float64 `yaml:"min" doc:"The minimum value, length or number of selections"`
	Max     *float64 `yaml:"max" doc:"The maximum value, length or number of selections"`

	// Position orders the prompts of a job. It is 0 if the prompt was not read from a file.
	Position int `yaml:"-"`
	// Declared is the type in the file if the prompt is secret because of its name, or "".
	Declared Kind `yaml:"-"`
	key      *yaml.Node
}

// Kind is the type of a prompt's value.
type Kind string

// The kinds of prompts.
const (
	Text        Kind = "text"
	Textarea    Kind = "textarea" // several lines
	Number      Kind = "number"
	Bool        Kind = "bool"
	Choice      Kind = "choice"
	Multiselect Kind = "multiselect" // its answer is a JSON array of choices, or one choice
	Secret      Kind = "secret"      // is not shown, not kept, and asked for again
)

var kinds = []Kind{Text, Textarea, Number, Bool, Choice, Multiselect, Secret}

// UnmarshalText implements encoding.TextUnmarshaler.
func (k *Kind) UnmarshalText(text []byte) error {
	if *k = Kind(text); !slices.Contains(kinds, *k) {
		return fmt.Errorf("unknown type %q; use text, textarea, number, bool, choice, multiselect or secret", text)
	}
	return nil
}

// PromptNames returns the names of the prompts in file order, starting with those of the defaults.
func (j *Job) PromptNames() []string {
	return slices.SortedFunc(maps.Keys(j.Prompts), func(a, b string) int {
		return cmp.Or(cmp.Compare(j.Prompts[a].Position, j.Prompts[b].Position), strings.Compare(a, b))
	})
}

// placePrompts records where the prompts are in the nodes that the job was read from. A prompt
// that replaces one of the defaults keeps its position.
func (j *Job) placePrompts(nodes ...*yaml.Node) {
	position := 0
	for _, n := range nodes {
		for key, prompts := range entries(n) {
			if key.Value != "prompts" {
				continue
			}
			for name := range entries(prompts) {
				position++
				p := j.Prompts[name.Value]
				p.Position, p.key = cmp.Or(p.Position, position), name
				j.Prompts[name.Value] = p
			}
		}
	}
}

// Mistake says what is wrong with a prompt, or returns "". It fills in the type.
func (p *Prompt) Mistake() string {
	if p.Type == "" {
		p.Type = Text
		if len(p.Choices) > 0 {
			p.Type = Choice
		}
	}
	switch chosen := p.Type == Choice || p.Type == Multiselect; {
	case chosen && len(p.Choices) == 0:
		return "choices is required for this type"
	case !chosen && len(p.Choices) > 0:
		return "choices requires the type choice or multiselect"
	case p.DeclaredSecret() && p.Default != nil:
		return "a secret prompt cannot have a default"
	}
	if why := p.checkBounds(); why != "" || p.Default == nil {
		return why
	}
	if _, err := p.Value(p.DefaultText()); err != nil {
		return "invalid default: " + err.Error()
	}
	return ""
}

// secureByName makes a text prompt with the name of a secret a secret prompt. Otherwise a password
// that every page masks would be stored in clear text, and another user's rerun would reuse it.
func (p *Prompt) secureByName(name string) {
	if (p.Type == Text || p.Type == Textarea) && record.SecretName(name) {
		p.Declared, p.Type = p.Type, Secret
	}
}

// DeclaredSecret reports whether the file gives a prompt the type secret. The project can give any
// other prompt a value, which is not secret from those who read the project.
func (p *Prompt) DeclaredSecret() bool { return p.Type == Secret && p.Declared == "" }

func (p *Prompt) checkBounds() string {
	for _, bound := range []*float64{p.Min, p.Max} {
		switch {
		case bound == nil:
		case p.Type == Bool || p.Type == Choice:
			return "the type " + string(p.Type) + " does not support min or max"
		case math.IsNaN(*bound) || math.IsInf(*bound, 0):
			return "min and max must be finite numbers"
		case p.Type != Number && (*bound < 0 || *bound != math.Trunc(*bound)):
			return "min and max must be non-negative integers"
		}
	}
	switch {
	case p.Min != nil && p.Max != nil && *p.Min > *p.Max:
		return "min is greater than max"
	case p.Min != nil && p.Type == Multiselect && *p.Min > float64(len(p.Choices)):
		return "min is greater than the number of choices"
	}
	return ""
}

// DefaultText returns the default as an answer, or "" if there is none.
func (p *Prompt) DefaultText() string {
	if p.Default == nil {
		return ""
	}
	items, list := p.Default.([]any)
	if !list || p.Type != Multiselect {
		return fmt.Sprint(p.Default)
	}
	texts := make([]string, len(items))
	for i, item := range items {
		texts[i] = fmt.Sprint(item)
	}
	return ListAnswer(texts)
}

// Value returns the variable for an answer. It is nil for an optional number without an answer,
// which leaves the variable undefined. Errors do not quote secrets.
func (p *Prompt) Value(text string) (any, error) {
	switch p.Type {
	case Bool:
		switch strings.ToLower(text) {
		case "true", "yes", "on", "1":
			return true, nil
		case "false", "no", "off", "0", "":
			return false, nil
		}
		return nil, fmt.Errorf("%.100q is neither true nor false", text)
	case Choice:
		if !slices.Contains(p.Choices, text) {
			return nil, p.notAChoice(text)
		}
	case Multiselect:
		return p.selection(text)
	}
	switch {
	case text == "" && p.Needed:
		return nil, errEmpty
	case p.Type == Number:
		return p.number(text)
	case text == "":
		return text, nil
	}
	return text, p.inBounds(float64(utf8.RuneCountInString(text)), "the length")
}

var errEmpty = errors.New("a value is required")

func (p *Prompt) notAChoice(text string) error {
	return fmt.Errorf("%.100q is not one of %s", text, strings.Join(p.Choices, ", "))
}

func (p *Prompt) number(text string) (any, error) {
	if text == "" {
		return nil, nil //nolint:nilnil // undefined
	}
	if n, err := strconv.ParseInt(text, 10, 64); err == nil { // a float64 would round large ones
		return n, p.inBounds(float64(n), "it")
	}
	n, unit, err := yamlfile.Number(strings.TrimPrefix(text, "-"))
	if err != nil || unit != "" {
		return nil, fmt.Errorf("%.100q is not a number", text)
	}
	if strings.HasPrefix(text, "-") {
		n = -n
	}
	if exact, ok := new(big.Int).SetString(text, 10); ok { // beyond 64 bits
		return exact, p.inBounds(n, "it")
	}
	if n == float64(int64(n)) {
		return int64(n), p.inBounds(n, "it")
	}
	return n, p.inBounds(n, "it")
}

// selection returns the selected choices in the order of the file, each once.
func (p *Prompt) selection(text string) (any, error) {
	selected := p.Selected(text)
	for _, s := range selected {
		if !slices.Contains(p.Choices, s) {
			return nil, p.notAChoice(s)
		}
	}
	out := []string{}
	for _, c := range p.Choices {
		if slices.Contains(selected, c) && !slices.Contains(out, c) {
			out = append(out, c)
		}
	}
	if len(out) == 0 && p.Needed {
		return nil, errEmpty
	}
	return out, p.inBounds(float64(len(out)), "the number of selections")
}

func (p *Prompt) inBounds(n float64, subject string) error {
	switch {
	case p.Min != nil && n < *p.Min:
		return fmt.Errorf("%s must be at least %s", subject, BoundText(p.Min))
	case p.Max != nil && n > *p.Max:
		return fmt.Errorf("%s must be at most %s", subject, BoundText(p.Max))
	}
	return nil
}

// BoundText formats Min or Max. It is "" for nil.
func BoundText(bound *float64) string {
	if bound == nil {
		return ""
	}
	return strconv.FormatFloat(*bound, 'f', -1, 64)
}
