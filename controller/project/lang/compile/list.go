package compile

import (
	"cmp"
	"iter"
)

// Steps iterates over the steps in order, without markers. Steps spliced in
// while it runs are seen when they are ahead.
func (p *Plan) Steps() iter.Seq[*Step] {
	return func(yield func(*Step) bool) {
		for s := p.head; s != nil; s = s.Next {
			if s.Task != nil && !yield(s) {
				return
			}
		}
	}
}

// StepsAfter iterates over the steps after cur, and then over those from the start of the plan up
// to and including cur. If cur is nil, it is Steps.
func (p *Plan) StepsAfter(cur *Step) iter.Seq[*Step] {
	last := cmp.Or(cur, p.head)
	return func(yield func(*Step) bool) {
		for s := last; ; {
			s = cmp.Or(s.Next, p.head)
			if s.Task != nil && !yield(s) {
				return
			}
			if s == last {
				return
			}
		}
	}
}

// insert puts n behind at.
func insert(at, n *Step) {
	n.Prev, n.Next = at, at.Next
	if at.Next != nil {
		at.Next.Prev = n
	}
	at.Next = n
}

// marker makes a marker step of a span or splice.
func marker(m mark, span *Span, splice *Splice) *Step {
	return &Step{mark: m, Span: span, Splice: splice}
}
