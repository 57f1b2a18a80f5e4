// Package modulespec reads the argument_spec of a Python module from its source, without running
// it. It follows literals, variables and simple functions, also those of module_utils. Where the
// source leaves any doubt, it gives no answer.
package modulespec

import (
	"os"
	"path/filepath"
	"slices"

	"volant/controller/project/union"
	"volant/internal/argspec"
	"volant/internal/py/value"
)

const (
	maxSource = 2 << 20 // bytes of a Python file
	maxSteps  = 200_000 // expressions that are evaluated for one module
)

// Reader reads modules and keeps the results. It is used by one goroutine at a time.
type Reader struct {
	core          string
	collectionDir func(name string) string
	files         map[string]*file
	specs         map[string]*argspec.Spec
	steps         int
}

// NewReader returns a Reader. core is the directory of the package ansible, and collectionDir
// returns that of an installed collection, or "".
func NewReader(core string, collectionDir func(name string) string) *Reader {
	return &Reader{core: core, collectionDir: collectionDir, files: map[string]*file{}, specs: map[string]*argspec.Spec{}}
}

// file is a Python file.
type file struct {
	reader *Reader
	path   string
	lines  []union.Line
	parent []int            // for each line, the line that begins its block, or -1
	uses   map[string][]int // the lines that use a name, except as an attribute or keyword
}

// file returns nil if the file cannot be read.
func (r *Reader) file(path string) *file {
	if f, known := r.files[path]; known {
		return f
	}
	r.files[path] = nil
	if st, err := os.Stat(path); err != nil || !st.Mode().IsRegular() || st.Size() > maxSource {
		return nil
	}
	source, err := os.ReadFile(path)
	if err != nil {
		return nil
	}
	f := &file{reader: r, path: path, lines: union.Lines(source), uses: map[string][]int{}}
	for i, line := range f.lines {
		parent := i - 1
		for parent >= 0 && f.lines[parent].Indent >= line.Indent {
			parent = f.parent[parent]
		}
		f.parent = append(f.parent, parent)
		f.noteUses(i)
	}
	r.files[path] = f
	return f
}

func (f *file) noteUses(line int) {
	t := tokens(f.lines[line].Tokens)
	depth := 0
	for i, token := range t {
		depth += t.nesting(i)
		isKeyword := depth > 0 && t.is(i+1, "=") && !t.is(i+2, "=")
		if token.Literal || isKeyword || t.is(i-1, ".") {
			continue
		}
		if lines := f.uses[token.Text]; len(lines) == 0 || lines[len(lines)-1] != line {
			f.uses[token.Text] = append(lines, line)
		}
	}
}

// Spec returns all options of the module in a file, or nil if its source does not show them. An
// option is required, or has choices, only where that is certain. Suboptions are left out.
func (r *Reader) Spec(path string) *argspec.Spec {
	spec, known := r.specs[path]
	if !known {
		r.steps = 0
		spec = r.read(path)
		r.specs[path] = spec
	}
	return spec
}

func (r *Reader) read(path string) *argspec.Spec {
	f := r.file(path)
	if f == nil {
		return nil
	}
	arguments := f.constructorArguments()
	options, ok := arguments.Lookup("argument_spec").(*value.Dict)
	if !ok || arguments.Has("bypass_checks") || arguments.Has("check_invalid_arguments") {
		return nil
	}
	if value.Truth(arguments.Lookup("add_file_common_args")) && !r.addFileOptions(options) {
		return nil
	}
	spec := &argspec.Spec{}
	for name, attributes := range options.All() {
		option, ok := optionOf(value.Str(name), attributes)
		if !ok {
			return nil
		}
		spec.Options = append(spec.Options, option)
	}
	return spec
}

// constructorArguments returns the arguments of the file's only call of AnsibleModule, or nil.
func (f *file) constructorArguments() *value.Dict {
	const class = "AnsibleModule"
	if len(f.uses["_load_params"]) > 0 { // the module may change its arguments first
		return nil
	}
	var arguments *value.Dict
	imported := false
	for _, i := range f.uses[class] {
		t := tokens(f.lines[i].Tokens)
		at := slices.Index(t, union.Token{Text: class})
		switch {
		case t.is(0, "from"):
			imported = t.has("basic") && !t.has("as")
			continue
		case t.is(0, "class"):
			return nil
		case !t.is(at+1, "("): // a type annotation
			continue
		}
		end := t.closing(at + 1)
		if arguments != nil || end < 0 {
			return nil
		}
		call := t[at+2 : end]
		if !call.is(1, "=") && !call.is(0, "*") {
			call = append(tokens{{Text: "argument_spec"}, {Text: "="}}, call...)
		}
		var ok bool
		if arguments, ok = (evaluator{file: f, line: i}).keywords(call).(*value.Dict); !ok {
			return nil
		}
	}
	if !imported && !f.importsAllOfBasic() {
		return nil
	}
	return arguments
}

// importsAllOfBasic reports whether the file has `from ansible.module_utils.basic import *`.
func (f *file) importsAllOfBasic() bool {
	return slices.ContainsFunc(f.uses["from"], func(i int) bool {
		t := tokens(f.lines[i].Tokens)
		return t.has("basic") && t.has("*")
	})
}

// addFileOptions adds the options of add_file_common_args, and reports whether they are known.
func (r *Reader) addFileOptions(options *value.Dict) bool {
	basic := r.file(filepath.Join(r.core, "module_utils", "basic.py"))
	if basic == nil {
		return false
	}
	const name = "FILE_COMMON_ARGUMENTS"
	for _, i := range basic.uses[name] {
		t := tokens(basic.lines[i].Tokens)
		if !t.is(0, name) || !t.is(1, "=") {
			continue
		}
		common, ok := evaluator{file: basic, line: i}.evaluate(t[2:]).(*value.Dict)
		for key, attributes := range common.All() {
			if !options.Has(value.Str(key)) {
				options.Set(key, attributes)
			}
		}
		return ok
	}
	return false
}

// optionOf reports false if the names of the option are not all known.
func optionOf(name string, v any) (argspec.Option, bool) {
	option := argspec.Option{Name: name}
	attributes, ok := v.(*value.Dict)
	if !ok {
		return option, false
	}
	if v := attributes.Lookup("aliases"); v != nil {
		aliases, ok := v.(*value.List)
		if !ok {
			return option, false
		}
		for _, alias := range aliases.Items {
			option.Aliases = append(option.Aliases, value.Str(alias))
		}
	}
	option.Required = attributes.Lookup("required") == true && !attributes.Has("fallback")
	typeKnown, elementsKnown := true, true
	if v := attributes.Lookup("type"); v != nil {
		option.Type, typeKnown = v.(string)
	}
	if v := attributes.Lookup("elements"); v != nil {
		option.Elements, elementsKnown = v.(string)
	}
	if choices, ok := attributes.Lookup("choices").(*value.List); ok && typeKnown && elementsKnown {
		option.Choices = choices.Items
	}
	return option, true
}
