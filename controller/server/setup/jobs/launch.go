package jobs

import (
	"iter"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"

	"volant/controller/project/yamlfile"
)

// Launch is what the requester of a run may choose. The file has it as a list:
// [ref, tags, skip_tags, verbosity, {inventory: [staging, production]}].
type Launch struct {
	Ref, Tags, SkipTags, Verbosity bool
	Inventories                    []yamlfile.At[string]
}

// Inventory reports whether an inventory may be chosen.
func (l *Launch) Inventory(name string) bool {
	return slices.ContainsFunc(l.Inventories, func(at yamlfile.At[string]) bool { return at.Value == name })
}

// ReadYAML implements yamlfile.Reader. The list of a job replaces that of the defaults.
func (l *Launch) ReadYAML(f *yamlfile.File, n *yaml.Node, name string) {
	*l = Launch{}
	var items []yaml.Node
	f.ReadNode(n, &items, name)
	options := map[string]*bool{"ref": &l.Ref, "tags": &l.Tags, "skip_tags": &l.SkipTags, "verbosity": &l.Verbosity}
	for _, item := range items {
		var lists struct {
			Inventory []yamlfile.At[string] `yaml:"inventory"`
		}
		before := len(f.Mistakes())
		switch allowed := options[item.Value]; {
		case allowed != nil:
			*allowed = true
			continue
		case item.Kind == yaml.MappingNode:
			f.ReadNode(&item, &lists, name)
		case item.Value != "inventory":
			f.Wrong(item.Line, item.Column, "%s has the unknown option %q. The options are ref, tags, skip_tags, verbosity and {inventory: [...]}.", name, item.Value)
		}
		if len(lists.Inventory) == 0 && len(f.Mistakes()) == before {
			f.Wrong(item.Line, item.Column, "%s must list the inventories that may be chosen, as in {inventory: [staging, production]}.", name)
		}
		l.Inventories = append(l.Inventories, lists.Inventory...)
	}
}

// launchSchema is the JSON schema of Launch.
func launchSchema() map[string]any {
	text := map[string]any{"type": "string"}
	item := map[string]any{"anyOf": []any{
		map[string]any{"enum": []string{"ref", "tags", "skip_tags", "verbosity"}},
		map[string]any{
			"type": "object", "additionalProperties": false, "required": []string{"inventory"},
			"properties": map[string]any{"inventory": map[string]any{"type": []string{"string", "array"}, "items": text, "minItems": 1}},
		},
	}}
	return map[string]any{"anyOf": []any{item, map[string]any{"type": "array", "items": item}}}
}

// SplitTags returns the tags in texts that separate them by commas, as --tags does.
func SplitTags(texts ...string) (tags []string) {
	for _, text := range texts {
		for tag := range strings.SplitSeq(text, ",") {
			tags = append(tags, strings.TrimSpace(tag))
		}
	}
	return tags
}

// entries yields the keys and values of a mapping, or of an alias of one.
func entries(n *yaml.Node) iter.Seq2[*yaml.Node, *yaml.Node] {
	if n.Kind == yaml.AliasNode {
		n = n.Alias
	}
	return func(yield func(key, value *yaml.Node) bool) {
		for i := 0; n.Kind == yaml.MappingNode && i+1 < len(n.Content); i += 2 {
			if !yield(n.Content[i], n.Content[i+1]) {
				return
			}
		}
	}
}
