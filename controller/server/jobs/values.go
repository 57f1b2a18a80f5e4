package jobs

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"volant/controller/server/yamlfile"
	"volant/controller/usererr"
)

// Kind is what a prompt takes.
type Kind string

// The kinds of prompts.
const (
	Text   Kind = "text"
	Number Kind = "number"
	Bool   Kind = "bool"
	Choice Kind = "choice"
	Secret Kind = "secret" // is not shown, not kept, and asked for again
)

var kinds = []Kind{Text, Number, Bool, Choice, Secret}

// UnmarshalText implements encoding.TextUnmarshaler.
func (k *Kind) UnmarshalText(text []byte) error {
	if *k = Kind(text); !slices.Contains(kinds, *k) {
		return fmt.Errorf("%q is none of text, number, bool, choice and secret", text)
	}
	return nil
}

// Mistake says what is wrong with a prompt; "" is nothing. It fills in the type.
func (p *Prompt) Mistake() string {
	if p.Type == "" {
		p.Type = Text
		if len(p.Choices) > 0 {
			p.Type = Choice
		}
	}
	switch {
	case p.Type == Choice && len(p.Choices) == 0:
		return "has no choices"
	case p.Type != Choice && len(p.Choices) > 0:
		return "has choices, but not the type choice"
	case p.Type == Secret && p.Default != nil:
		return "is secret and has its value in this file"
	case p.Default == nil:
		return ""
	}
	if _, err := p.Value(fmt.Sprint(p.Default)); err != nil {
		return "has a default that does not fit: " + err.Error()
	}
	return ""
}

// Value is what somebody chose, as a variable.
func (p *Prompt) Value(text string) (any, error) {
	switch p.Type {
	case Number:
		if n, err := strconv.ParseInt(text, 10, 64); err == nil { // a float64 would round large ones
			return n, nil
		}
		n, unit, err := yamlfile.Number(strings.TrimPrefix(text, "-"))
		if err != nil || unit != "" {
			return nil, fmt.Errorf("%q is no number", text)
		}
		if strings.HasPrefix(text, "-") {
			n = -n
		}
		if n == float64(int64(n)) {
			return int64(n), nil
		}
		return n, nil
	case Bool:
		switch strings.ToLower(text) {
		case "true", "yes", "on", "1":
			return true, nil
		case "false", "no", "off", "0", "":
			return false, nil
		}
		return nil, fmt.Errorf("%q is neither true nor false", text)
	case Choice:
		if !slices.Contains(p.Choices, text) {
			return nil, fmt.Errorf("%q is none of %s", text, strings.Join(p.Choices, ", "))
		}
	}
	if p.Needed && text == "" {
		return nil, errors.New("it may not be empty")
	}
	return text, nil
}

// Share is a number of hosts, or a part of them in percent. The zero value is no limit.
type Share struct {
	Hosts   int
	Percent float64
}

// UnmarshalText implements encoding.TextUnmarshaler.
func (s *Share) UnmarshalText(text []byte) error {
	n, unit, err := yamlfile.Number(string(text))
	switch {
	case err == nil && unit == "%" && n <= 100:
		*s = Share{Percent: n}
		return nil
	case err == nil && unit == "" && n == float64(int(n)):
		*s = Share{Hosts: int(n)}
		return nil
	}
	return fmt.Errorf("%q is neither a part, such as 2%%, nor a number of hosts", text)
}

// byPlace orders mistakes as they stand in the file.
func byPlace(a, b error) int {
	var x, y *usererr.Error
	if !errors.As(a, &x) || !errors.As(b, &y) {
		return 0
	}
	return cmp.Or(cmp.Compare(x.Pos.Line, y.Pos.Line), cmp.Compare(x.Pos.Column, y.Pos.Column))
}

// Line is a mistake in one line: FILE:LINE:COLUMN: REASON.
func Line(err error) string {
	e, ok := errors.AsType[*usererr.Error](err)
	if !ok {
		return err.Error()
	}
	return fmt.Sprintf("%s:%d:%d: %s", e.Pos.File, e.Pos.Line, e.Pos.Column, e.Msg)
}
