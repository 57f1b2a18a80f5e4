package playbook

import (
	"os"
	"path/filepath"
	"slices"
	"strings"

	"volant/controller/project/usererr"
	"volant/internal/py/value"
)

// ArgumentSpec is the entry of the playbook's meta file that validate_argspec selects.
type ArgumentSpec struct {
	Name    string
	Path    string      // of the meta file
	Options *value.Dict // plain data: templates in a meta file are not rendered
}

// argumentSpec loads the argument spec of a play. name is the rendered name keyword.
// It returns nil if the play asks for no validation.
func (l *Loader) argumentSpec(p *Play, name string) (*ArgumentSpec, error) {
	raw, set := p.Keywords.Get(ValidateArgspec)
	if !set || raw == nil || p.Pos.File == "" {
		return nil, nil
	}
	v, err := l.rendered(p, raw)
	if err != nil || v == any(value.Omit) || v == false {
		return nil, err
	}
	if text, ok := value.Text(v); ok {
		if name = text; name == "" {
			return nil, nil
		}
	} else if v != true {
		return nil, usererr.New(usererr.Parser, p.Keywords.PosOf(ValidateArgspec),
			"validate_argspec must be a boolean or string, not %s", value.TaggedClass(v))
	}

	var problems []string
	if name == "" {
		problems = append(problems, "A play name is required when validate_argspec is True. "+
			"Alternatively, set validate_argspec to the name of an argument spec.")
	}
	candidates := l.metaFiles(p.Pos.File)
	found := slices.IndexFunc(candidates, func(path string) bool {
		st, err := os.Stat(path)
		return err == nil && st.Mode().IsRegular()
	})
	if found < 0 {
		problems = append(problems, "A playbook meta file is required. Considered:\n  - "+strings.Join(candidates, "\n  - "))
	}
	if len(problems) > 0 {
		return nil, usererr.New(usererr.Parser, p.Pos, "%s", strings.Join(problems, " "))
	}
	return l.readArgumentSpec(candidates[found], name)
}

// metaFiles returns the paths that the meta file of a playbook may have, in search order.
func (l *Loader) metaFiles(playbook string) []string {
	extensions := l.Config.Extensions
	if extensions == nil {
		extensions = []string{".yml", ".yaml", ".json"}
	}
	if slices.ContainsFunc(extensions, func(ext string) bool { return strings.HasSuffix(playbook, ext) }) {
		playbook = strings.TrimSuffix(playbook, filepath.Ext(playbook))
	}
	var paths []string
	for _, ext := range extensions {
		paths = append(paths, playbook+".meta"+ext)
	}
	return append(paths, playbook+".meta")
}

func (l *Loader) readArgumentSpec(path, name string) (*ArgumentSpec, error) {
	v, _, err := l.file(path)
	if err != nil {
		return nil, err
	}
	var pos value.Pos
	for _, key := range []string{"argument_specs", name, "options"} {
		pos = value.PosOf(v)
		d, _ := v.(*value.Dict)
		if v = d.Lookup(key); v == nil {
			break
		}
	}
	options, ok := Plain(v).(*value.Dict)
	if !ok {
		return nil, usererr.New(usererr.Parser, pos,
			"No argument spec named '%s' in %s. Minimally expected:\nargument_specs:\n  %s:\n    options: {}", name, path, name)
	}
	return &ArgumentSpec{Name: name, Path: path, Options: options}, nil
}

// ValidationTask returns the task that validates the variables of a play against spec.
// A nil spec accepts everything.
func (l *Loader) ValidationTask(spec *ArgumentSpec) *Task {
	var name, path any
	options := value.NewDict(0)
	if spec != nil {
		name, path, options = spec.Name, spec.Path, spec.Options
	}
	const action = "ansible.builtin.validate_argument_spec"
	title := "Validating arguments against arg spec " + value.Str(name)
	t := &Task{
		ID: l.id(), Action: action, Resolved: action, Vars: value.NewDict(0), LoopControl: &LoopControl{},
		Args: value.DictOf(
			"argument_spec", options,
			"validate_args_context", value.DictOf("type", "play", "name", name, "argument_spec_name", name, "path", path),
		),
	}
	t.Excerpt = usererr.Shorten(value.Str(value.DictOf("name", title, "action", action, "args", t.Args)))
	t.Keywords.Set(Name, title, value.Pos{})
	return t
}

// Plain returns a copy of v in which templates are plain text, which is not rendered.
func Plain(v any) any {
	switch v := v.(type) {
	case *value.Template:
		return v.Text
	case *value.List:
		out := &value.List{Items: make([]any, 0, v.Len())}
		for _, e := range v.Items {
			out.Items = append(out.Items, Plain(e))
		}
		return out
	case *value.Dict:
		out := value.NewDict(v.Len())
		for k, e := range v.All() {
			out.Set(k, Plain(e))
		}
		return out
	}
	return v
}
