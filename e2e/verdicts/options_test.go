package verdicts

import (
	"encoding/json"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"

	"volant/controller/project/lang/yaml"
	"volant/internal/py/value"
)

// wrongOption matches the warnings about an unknown and a missing option of a module.
var wrongOption = regexp.MustCompile(`^The module (\w+) (has no|requires the) option '(\w+)'`)

// confirmsOption reports whether a file calls a module with an option that ansible-doc does not
// list, or, if missing is set, without one that it requires. A run names only one of the two.
func (tr *trial) confirmsOption(file, module, option string, missing bool) bool {
	out, err := exec.Command(filepath.Join(tr.core, "bin/ansible-doc"), "--json", module).Output()
	must(tr.t, err)
	var modules map[string]struct {
		Doc struct {
			Options map[string]struct {
				Required bool
				Aliases  []any
			}
		}
	}
	must(tr.t, json.Unmarshal(out, &modules))
	options := modules[module].Doc.Options

	isWrong := func(args *value.Dict) bool {
		if missing {
			return options[option].Required && !args.Has(option) && !slices.ContainsFunc(options[option].Aliases, args.Has)
		}
		for name, o := range options {
			if name == option || slices.Contains(o.Aliases, any(option)) {
				return false
			}
		}
		return len(options) > 0 && args.Has(option)
	}
	for _, f := range tr.project.Files {
		if f.Path == file {
			content, _ := yaml.Load([]byte(f.Content()), yaml.Options{File: file, Trusted: true}) // it has loaded in a run
			return slices.ContainsFunc(callsOf(content, module), isWrong)
		}
	}
	return false
}

// callsOf returns the arguments of each task in a document that uses a module.
func callsOf(node any, module string) (calls []*value.Dict) {
	switch node := node.(type) {
	case *value.List:
		for _, child := range node.Items {
			calls = append(calls, callsOf(child, module)...)
		}
	case *value.Dict:
		if args, ok := node.Lookup(module).(*value.Dict); ok {
			return []*value.Dict{args}
		}
		for _, child := range node.All() {
			calls = append(calls, callsOf(child, module)...)
		}
	}
	return calls
}
