package template

// This file has how conditionals and `debug: var=` were evaluated before ansible-core 2.19.

import (
	"math/big"
	"strings"

	"volant/controller/project/lang/trust"
	"volant/controller/project/usererr"
	"volant/internal/lazyregexp"
	"volant/internal/py/value"
	"volant/internal/stopwatch"
)

// truthy evaluates a conditional whose result may have any type. Braces in it are rendered
// first, and the text is then evaluated, if it is all the operator's.
func (s oldRules) truthy(v any) (bool, error) {
	v, empty := s.e.strip(v)
	t, isTemplate := v.(*value.Template)
	if text, isData := v.(string); isData && !empty {
		return false, untrusted(text)
	} else if empty || !isTemplate {
		if empty && s.e.opt.StrictOldConditionals {
			return false, brokenConditional("Empty conditional expressions are not allowed.", v)
		}
		if empty {
			return true, nil
		}
		return s.truthOf(v, v)
	}
	holds, err := s.truthyTemplate(t)
	if usererr.Is(err, usererr.Undefined) {
		err = newFault(usererr.Undefined, classUndefined, "Error while evaluating conditional.", t, err)
	}
	return holds, err
}

func (s oldRules) truthyTemplate(t *value.Template) (bool, error) {
	if !possiblyTemplate(t.Text) {
		return s.truthyExpression(t, nil)
	}
	if _, err := s.e.program(t, asValue); err != nil { // such as braces that are not closed in a string literal
		return s.truthyExpression(t, nil)
	}
	v, own, err := s.operatorText(t)
	text, isText := v.(string)
	switch {
	case err != nil:
		return false, err
	case !isText:
		return s.truthOf(v, t)
	case text == "":
		return false, nil
	case own:
		return s.truthyExpression(value.NewTemplate(strings.TrimSpace(text), t.Pos), s.constant)
	}
	// Braces inside of string literals can still be rendered as data, as in 2.19.
	if _, err := s.e.program(t, asCondition); err != nil || allTemplate(t.Text) {
		return false, untrusted(t)
	}
	return s.truthyExpression(t, s.constant)
}

// truthyExpression evaluates t. constant renders the string literals that look like templates, and may be nil.
func (s oldRules) truthyExpression(t *value.Template, constant func(*value.Template) (any, error)) (bool, error) {
	defer s.state.stopwatch.Begin(stopwatch.Template, "").End()
	prog, err := s.e.program(t, asCondition)
	if err != nil {
		return false, asFault(err, t, true)
	}
	r := s.render(t.Pos)
	r.Const = constant
	v, err := prog.Render(r)
	if u, failed := v.(*value.Undefined); failed {
		err = u
	}
	switch {
	case s.ctx.Err() != nil:
		return false, s.ctx.Err()
	case err != nil:
		return false, ofWhole(asFault(err, t, true), t.Pos)
	}
	return s.truthOf(v, t)
}

// truthOf converts the result of a conditional to a boolean, unless the settings forbid that.
func (s oldRules) truthOf(result, conditional any) (bool, error) {
	if _, isBool := result.(bool); !isBool && s.e.opt.StrictOldConditionals {
		msg := "Conditional result was of type '" + value.TypeName(result) + "'. Conditionals must have a boolean result."
		return false, brokenConditional(msg, conditional)
	}
	return value.Truth(result), nil
}

// debugVariable is ExpressionReplacing without compat.UndefinedShownAsError.
func (s oldRules) debugVariable(t *value.Template) (out any, marked bool, err error) {
	if possiblyTemplate(t.Text) {
		v, own, err := s.operatorText(t)
		if err != nil {
			return nil, false, err
		}
		if !own {
			return nil, false, untrusted(t)
		}
		t = value.NewTemplate(value.Str(v), t.Pos)
	}
	out, marked, err = s.Expression(t)
	switch {
	case usererr.Is(err, usererr.Undefined):
		return "VARIABLE IS NOT DEFINED!", false, nil
	case out == value.Omit:
		return omitText(), false, nil
	}
	return out, marked, err
}

// operatorText renders t. own reports that the result may be evaluated as an expression, because
// the render read no text but the operator's: nothing of a host, a lookup or !unsafe.
func (s oldRules) operatorText(t *value.Template) (v any, own bool, err error) {
	guard := &sourceGuard{}
	fresh := *s.Scope // without cached results, whose sources the guard would not see
	fresh.done, fresh.mark = nil, false
	outer, others := s.state.guard, s.state.others
	s.state.guard, s.state.others = guard, nil
	v, err = fresh.final(t)
	s.state.guard, s.state.others = outer, others
	return v, !guard.foreign && !fresh.mark, err
}

// sourceGuard notes whether a render reads text that is not the operator's.
type sourceGuard struct{ foreign bool }

// plainWord matches text that can be a name or a number in an expression, but cannot call anything.
var plainWord = lazyregexp.New(`^[\w.-]*$`)

// read checks the unrendered value of a variable. g may be nil.
func (g *sourceGuard) read(v any, foreign bool) {
	if g == nil || g.foreign {
		return
	}
	g.foreign = foreign || !eachEntry(v, 0, func(e any) bool {
		switch e := e.(type) {
		case nil, bool, int64, float64, *big.Int, *value.Template, *value.Vault:
			return true
		case string:
			return trust.TagsOf(e).Source || plainWord.MatchString(e)
		}
		return false
	})
}
