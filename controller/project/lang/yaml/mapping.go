package yaml

import (
	"slices"

	"volant/controller/project/usererr"

	yamlv4 "go.yaml.in/yaml/v4"

	"volant/controller/project/lang/trust"
	"volant/internal/py/value"
)

// key makes a mapping's key: text is plain, whoever wrote it.
func (c *constructor) key(n *yamlv4.Node) (any, error) {
	if n.Kind == yamlv4.ScalarNode && n.Anchor == "" && c.depth < maxDepth && tag(n) == tagStr { // most keys: no template is made
		c.values++
		if c.o.Trusted && c.unsafe == 0 {
			return trust.LoadSource(n.Value), nil
		}
		return c.texts.Keep(n.Value), nil
	}
	k, err := c.object(n)
	if t, ok := k.(*value.Template); ok {
		return t.Text, err
	}
	return k, err
}

// flatten returns a mapping's pairs with those of its merge keys in front, in
// the order of PyYAML 6.0.5 (yaml/constructor.py: flatten_mapping): the later
// pair of equal keys wins. So a list of mappings is merged from its end, and the
// first of them wins; and of two merge keys only the last one counts.
func (c *constructor) flatten(n *yamlv4.Node) ([]pair, error) {
	if p, ok := c.flat[n]; ok {
		if p == nil {
			return nil, marked(n, "", "found unconstructable recursive node")
		}
		return p, nil
	}
	merges, own := split(n)
	if len(merges) == 0 {
		return own, c.count(len(own))
	}
	if c.flat == nil {
		c.flat = map[*yamlv4.Node][]pair{}
	}
	c.flat[n] = nil // being flattened
	all := make([]pair, 0, len(own))
	seen := map[*yamlv4.Node]bool{}
	add := func(sub *yamlv4.Node) error {
		pairs, err := c.flatten(sub)
		if err != nil {
			return err
		}
		for _, p := range pairs {
			if key := target(p.key); !seen[key] {
				seen[key] = true
				all = append(all, p)
			}
		}
		return c.count(len(pairs))
	}
	const context = "while constructing a mapping"
	for _, merge := range merges {
		switch v := target(merge.value); v.Kind {
		case yamlv4.MappingNode:
			if err := add(v); err != nil {
				return nil, err
			}
		case yamlv4.SequenceNode:
			for _, item := range slices.Backward(v.Content) {
				sub := target(item)
				if sub.Kind != yamlv4.MappingNode {
					return nil, marked(sub, context, "expected a mapping for merging, but found "+kindName(sub))
				}
				if err := add(sub); err != nil {
					return nil, err
				}
			}
		default:
			return nil, marked(v, context, "expected a mapping or list of mappings for merging, but found "+kindName(v))
		}
	}
	all = append(all, own...)
	c.flat[n] = all
	return all, c.count(len(own))
}

// split separates a mapping's merge keys from its own pairs. A merge key that
// is written again replaces the earlier one, in its place.
func split(n *yamlv4.Node) (merges, own []pair) {
	own = make([]pair, 0, len(n.Content)/2)
	for i := 0; i+1 < len(n.Content); i += 2 {
		p := pair{target(n.Content[i]), n.Content[i+1]}
		if !isMerge(p.key) {
			own = append(own, p)
			continue
		}
		same := func(m pair) bool { return m.key.Value == p.key.Value }
		if at := slices.IndexFunc(merges, same); at >= 0 {
			merges[at] = p
		} else {
			merges = append(merges, p)
		}
	}
	return merges, own
}

func isMerge(key *yamlv4.Node) bool {
	return key.Kind == yamlv4.ScalarNode && (key.Value == "<<" || key.Tag == tagMerge) && tag(key) == tagMerge
}

// target is the node that an alias stands for, or n itself.
func target(n *yamlv4.Node) *yamlv4.Node {
	if n.Kind == yamlv4.AliasNode {
		return n.Alias
	}
	return n
}

func (c *constructor) count(n int) error {
	if c.entries += n; c.entries > maxEntries {
		return &errMarked{problem: "the document has too many entries", line: 1, column: 1, own: true}
	}
	return nil
}

func (c *constructor) mapping(n *yamlv4.Node) (any, error) {
	if n.Kind != yamlv4.MappingNode {
		return nil, marked(n, "", "expected a mapping node, but found "+kindName(n))
	}
	pairs, err := c.flatten(n)
	if err != nil {
		return nil, err
	}
	d := value.NewDict(len(pairs))
	d.Places = &value.Places{File: c.file, Line: int32(n.Line), Column: int32(n.Column), Entries: make([]value.EntryPlace, 0, len(pairs))} //nolint:gosec // bounded by the file's size
	type duplicate struct {
		key  any
		node *yamlv4.Node
	}
	var duplicates []duplicate
	for _, p := range pairs {
		var k any
		if tag(p.key) == tagValue && p.key.Kind == yamlv4.ScalarNode {
			k = p.key.Value // PyYAML makes the key "=" a string
		} else if k, err = c.key(p.key); err != nil {
			return nil, err
		}
		if !value.Hashable(k) {
			return nil, &errMarked{
				context: "while constructing a mapping", contextLine: n.Line, contextColumn: n.Column,
				problem: "found unhashable key", line: p.key.Line, column: p.key.Column,
			}
		}
		v, err := c.object(p.value)
		if err != nil {
			return nil, err
		}
		again, at := d.Has(k), target(p.value)
		if again {
			duplicates = append(duplicates, duplicate{k, p.key})
		}
		d.Set(k, v)
		if s := value.Str(k); again { // the first key stays, with the last value
			for i := range d.Places.Entries {
				if e := &d.Places.Entries[i]; e.Key == s {
					e.ValueLine, e.ValueColumn = int32(at.Line), int32(at.Column) //nolint:gosec // as below
				}
			}
		} else {
			d.Places.Entries = append(d.Places.Entries, value.EntryPlace{
				Key:     s,
				KeyLine: int32(p.key.Line), KeyColumn: int32(p.key.Column), //nolint:gosec // as above
				ValueLine: int32(at.Line), ValueColumn: int32(at.Column),
			}) //nolint:gosec // as above
		}
	}
	for _, dup := range duplicates {
		msg := "Found duplicate mapping key " + value.Repr(dup.key) + "."
		at := dup.node
		switch c.o.Duplicates {
		case DuplicatesError:
			return nil, &errMarked{problem: msg, line: at.Line, column: at.Column, own: true}
		case DuplicatesWarn:
			w := &usererr.Error{Msg: msg, Help: "Using last defined value only.", Pos: c.pos(at), Redacted: c.o.Redacted}
			switch dup.key.(type) {
			case bool, nil: // carry no place in ansible-core
				w.Pos, w.Excerpt = value.Pos{}, value.Repr(dup.key)
			}
			c.o.sink().Warning(w)
		}
	}
	return d, nil
}
