package task

import (
	"volant/controller/project/lang/trust"
	"volant/internal/py/value"
)

// accumulator keeps a loop of set_fact such as `xs: "{{ xs + [item] }}"` in linear memory. The
// result of each item holds the whole value so far, and all results are kept.
type accumulator struct {
	sharer value.Sharer
	latest map[string]*accumulated
}

// accumulated is what the latest item that set a variable made of it.
type accumulated struct {
	result, held any         // shared: in the item's result, and for the variable
	facts        *value.Dict // the item's FactValues
}

// share replaces the values of an item's arguments, and those of the item before it, by equal
// ones that share memory. The latest facts stay as they are, since later tasks read them.
func (a *accumulator) share(args, facts *value.Dict) {
	if a.latest == nil {
		a.latest = map[string]*accumulated{}
		a.sharer.Movable = trust.Movable
	}
	for i := range args.Len() {
		k, v := args.At(i)
		name := value.Str(k)
		prev := a.latest[name]
		if prev == nil {
			prev = &accumulated{}
			a.latest[name] = prev
		} else {
			prev.facts.Set(k, prev.held)
		}
		prev.result, prev.held, prev.facts = a.sharer.Share(prev.result, v), a.sharer.Share(prev.held, facts.Lookup(k)), facts
		args.SetAt(i, prev.result)
	}
}
