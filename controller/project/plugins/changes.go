package plugins

import (
	_ "embed"
	"errors"
	"fmt"

	"volant/controller/project/lang/jinja"
	"volant/internal/py/value"
)

// A filter, test or lookup works on a copy of its arguments. If the template could see a change to
// them, the process reports the lists and dicts that differ after the call (changes.py).

//go:embed changes.py
var changesSource string

var errChange = errors.New("the changed value is not a list or dict of the template")

// originals returns the arguments of a call as the template has them, in the order of the frame.
// named are those that the plugin gets.
func originals(a jinja.Args, named *value.Dict) value.Tuple {
	all := append(value.Tuple{}, a.Pos...)
	for _, k := range a.Kw {
		if named.Has(k.Name) {
			all = append(all, k.Value)
		}
	}
	return all
}

// carryBack applies the changes in an answer to the arguments, and returns the plugin's result.
// judge marks the operator's texts in a value, as in that result.
func (w *view) carryBack(answer any, arguments value.Tuple, judge func(any) any) (any, error) {
	d, _ := answer.(*value.Dict)
	changes, ok := d.Lookup("changes").(*value.List)
	if !ok {
		return nil, errors.New("the Python plugin helper did not report the changes to the arguments")
	}
	// The paths refer to the arguments as they were, so all are followed before any change.
	containers, contents := make([]any, changes.Len()), make([]any, changes.Len())
	for i, item := range changes.Items {
		change, _ := item.(*value.Dict)
		contents[i] = judge(change.Lookup("contents"))
		var err error
		if containers[i], err = follow(w.c, arguments, change.Lookup("path")); err == nil {
			err = link(w.c, arguments, contents[i], change.Lookup("links"))
		}
		if err != nil {
			return nil, fmt.Errorf("the plugin changed an argument in place, and the template cannot take over the change: %w", err)
		}
	}
	if changes.Len() > 0 {
		w.out.Changing(arguments)
	}
	for i, container := range containers {
		w.c.Replace(container, contents[i], w.s.tainted)
	}
	return judge(d.Lookup("result")), nil
}

// follow returns the list or dict at a path of positions in v.
func follow(c *jinja.Context, v, path any) (any, error) {
	steps, _ := path.(*value.List)
	for _, step := range items(steps) {
		position, _ := step.(int64)
		var err error
		if v, err = c.Read(itemAt(v, int(position))); err != nil {
			return nil, err
		}
	}
	switch v.(type) {
	case *value.List, *value.Dict:
		return v, nil
	}
	return nil, errChange
}

// itemAt returns the item of a container at a position, or nil.
func itemAt(v any, position int) any {
	var all []any
	switch v := v.(type) {
	case value.Tuple:
		all = v
	case *jinja.Group:
		all = v.Tuple()
	case *value.List:
		all = v.Items
	case *value.Dict:
		if position >= 0 && position < v.Len() {
			_, item := v.At(position)
			return item
		}
	}
	if position < 0 || position >= len(all) {
		return nil
	}
	return all[position]
}

// link puts containers of the arguments into the new contents. Each link is a position and a path.
func link(c *jinja.Context, arguments value.Tuple, contents, links any) error {
	list, _ := links.(*value.List)
	for _, pair := range items(list) {
		position, _ := itemAt(pair, 0).(int64)
		item, err := follow(c, arguments, itemAt(pair, 1))
		if err != nil {
			return err
		}
		if sized, ok := contents.(jinja.Sized); !ok || position < 0 || int(position) >= sized.Len() {
			return errChange
		}
		switch contents := contents.(type) {
		case *value.List:
			contents.Items[position] = item
		case *value.Dict:
			contents.SetAt(int(position), item)
		}
	}
	return nil
}
