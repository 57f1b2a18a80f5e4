package difftest

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"maps"
	"os"
	"slices"
	"strings"

	"volant/controller/project/lang/template"
	"volant/controller/project/usererr"
	"volant/internal/lazyregexp"
	"volant/internal/py/pyjson"
	"volant/internal/py/value"
)

// Ours renders templates with our engine.
type Ours struct {
	engine *template.Engine
	vars   []byte
	dir    string
}

// NewOurs returns a renderer with the variables of a JSON file; dir is where
// lookups would search.
func NewOurs(vars, dir string) (*Ours, error) {
	b, err := os.ReadFile(vars)
	if err != nil {
		return nil, fmt.Errorf("reading variables: %w", err)
	}
	return &Ours{template.New(template.Options{}), b, dir}, nil
}

// dictVars are variables of a Dict.
type dictVars struct{ *value.Dict }

func (v dictVars) Lookup(name string) (any, bool, bool) {
	x, ok := v.Get(name)
	return x, false, ok
}

func (v dictVars) Names() iter.Seq[string] {
	return func(yield func(string) bool) {
		for _, k := range v.Keys() {
			if s, ok := value.Text(k); ok && !yield(s) {
				return
			}
		}
	}
}

// written makes operator's text of all strings in v, as a loader of variables
// does.
func written(v any) any {
	switch v := v.(type) {
	case string:
		return value.NewTemplate(v, value.Pos{})
	case *value.List:
		for i, e := range v.Items {
			v.Items[i] = written(e)
		}
	case *value.Dict:
		for i := range v.Len() {
			_, e := v.At(i)
			v.SetAt(i, written(e))
		}
	}
	return v
}

// Render renders text with fresh variables.
func (o *Ours) Render(ctx context.Context, text string) (Answer, error) {
	d, err := pyjson.Decode(o.vars)
	if err != nil {
		return Answer{}, fmt.Errorf("reading variables: %w", err)
	}
	vars, ok := written(d).(*value.Dict)
	if !ok {
		return Answer{}, errors.New("the variables are not a mapping")
	}
	said := warnings{}
	s := o.engine.Scope(ctx, dictVars{vars}, template.ScopeOptions{SearchPath: []string{o.dir}, Basedir: o.dir, Sink: said})
	v, _, err := s.Render(value.NewTemplate(text, value.Pos{}))
	if err != nil {
		first, _, _ := strings.Cut(usererr.Brief(err), "\n")
		return Answer{Class: class(err), Error: first, Warnings: said.text()}, nil
	}
	return Answer{Want: value.Repr(v), Warnings: said.text()}, nil
}

// warnings collects the texts of warnings and deprecations.
type warnings map[string]bool

// Warning implements usererr.Sink.
func (w warnings) Warning(err error) { w[usererr.Brief(err)] = true }

// Deprecated implements usererr.Sink.
func (w warnings) Deprecated(d usererr.Deprecation) { w[d.Msg] = true }

// Verbose implements usererr.Sink.
func (warnings) Verbose(int, string) {}

func (w warnings) text() string { return strings.Join(slices.Sorted(maps.Keys(w)), "\n") }

func class(err error) string {
	var e *usererr.Error
	if errors.As(err, &e) && e.Class != "" {
		return e.Class
	}
	return fmt.Sprintf("%T", err)
}

// internals match messages that show the insides of Python or of ansible-core,
// where only the beginning is compared.
var internals = lazyregexp.New(`_Ansible|CapturedEx|object at 0x|<class |<built-in|<function|generator object`)

// Same reports whether the two sides agree.
func Same(reference, ours Answer) bool {
	if reference.Skip {
		return true
	}
	if reference.Warnings != ours.Warnings {
		return false
	}
	if reference.Error == "" || !internals.MatchString(reference.Error) {
		return reference.Want == ours.Want && reference.Class == ours.Class && reference.Error == ours.Error
	}
	head, _, cut := strings.Cut(reference.Error, ": ")
	return ours.Error != "" && reference.Class == ours.Class && (!cut || strings.HasPrefix(ours.Error, head))
}
