package findings

import (
	"os"
	"path/filepath"
	"slices"
	"strings"

	"volant/actions"
	"volant/controller/project/lang/playbook"
	"volant/controller/project/lang/template"
	"volant/internal/lazyregexp"
	"volant/internal/py/value"
	"volant/internal/suggest"
)

// maxFileSize bounds the files whose content is checked.
const maxFileSize = 1 << 20

func isSmallFile(path string) bool {
	st, err := os.Stat(path)
	return err == nil && st.Mode().IsRegular() && st.Size() <= maxFileSize
}

// missingFile is a file that was not found. Whether a task may create it is known only at the end.
type missingFile struct {
	subject
	task       *playbook.Task // nil outside of tasks
	text       string
	tried      []string
	mayBeThere bool // when the task runs
}

// find searches for a file as a run does, and notes a missing one. dir is "files", "templates"
// or "vars". It returns "" if there is no such file.
func (s *site) find(dir, name string, pos value.Pos, optional bool) string {
	path, tried, found := s.scope.FindFile(dir, name)
	if found {
		return path
	}
	noun := "file"
	if dir == "templates" {
		noun = "template"
	}
	if filepath.IsAbs(name) {
		tried = []string{name}
	}
	where := "on the controller"
	if s.play.roleAlone { // the playbook is unknown, and a name like roles/web/files/a begins there
		where = "in the role"
		optional = optional || (strings.Contains(name, "/") && !slices.ContainsFunc(tried, directoryExists))
	}
	s.noteMissing(missingFile{
		subject:    subject{file, name, pos},
		text:       "The " + noun + " '" + name + "' was not found " + where + ".",
		tried:      tried,
		mayBeThere: optional || !s.inProject(name) || (dir != "templates" && s.writers.mayHaveWrittenAny),
	})
	return ""
}

// directoryExists reports whether the directory of a path exists.
func directoryExists(path string) bool {
	_, err := os.Stat(filepath.Dir(path))
	return err == nil
}

func (s *site) noteMissing(m missingFile) {
	m.task = s.task
	m.mayBeThere = m.mayBeThere || s.expectsMissing(m.name)
	s.missing = append(s.missing, m)
}

// inProject reports whether a name is in the project. Other files depend on the machine.
func (s *site) inProject(name string) bool {
	if strings.HasPrefix(name, "~") || strings.Contains(name, "$") {
		return false
	}
	return !filepath.IsAbs(name) || slices.ContainsFunc(s.searchPath, func(dir string) bool {
		return strings.HasPrefix(name, dir+"/")
	})
}

// expectsMissing reports whether a failure is ignored or rescued, or the task tests for the file.
func (s *site) expectsMissing(name string) bool {
	if v := s.keywords.Value(playbook.IgnoreErrors); v != nil && !isFalse(v) {
		return true
	}
	if slices.ContainsFunc(s.keywords.List(playbook.FailedWhen), isFalse) || isRescued(s.task) {
		return true
	}
	return slices.ContainsFunc(s.keywords.List(playbook.When), func(condition any) bool {
		return strings.Contains(value.Str(condition), filepath.Base(name))
	})
}

// isRescued reports whether a block around a task has a rescue that lets the host continue. t may
// be nil.
func isRescued(t *playbook.Task) bool {
	fails := func(n playbook.Node) bool {
		task, ok := n.(*playbook.Task)
		return ok && playbook.Is(task.ActionName(), "fail")
	}
	for inner := playbook.Node(t); ; {
		var parent playbook.Parent
		switch n := inner.(type) {
		case *playbook.Task:
			if n != nil {
				parent = n.Parent
			}
		case *playbook.Block:
			if n != nil {
				parent = n.Parent
			}
		}
		switch p := parent.(type) {
		case *playbook.Task:
			inner = p
		case *playbook.Block:
			continues := p != nil && len(p.Rescue) > 0 && !slices.ContainsFunc(p.Rescue, fails)
			if continues && !slices.Contains(p.Rescue, inner) && !slices.Contains(p.Always, inner) {
				return true
			}
			inner = p
		default:
			return false
		}
	}
}

// reportMissingFiles reports the files that are missing in every playbook that reaches them.
func (f *Finder) reportMissingFiles() {
	for _, m := range f.missing {
		if m.mayBeThere || f.writers.names(m.name, m.task) {
			f.unchecked[m.subject] = true
		}
	}
	for _, m := range f.missing {
		if !f.unchecked[m.subject] && !f.reported[m.subject] {
			f.report(m.subject, similarFile(m.name, m.tried), "%s", m.text)
		}
	}
}

// similarFile returns name with the most similar last component that exists where it was searched.
func similarFile(name string, tried []string) string {
	var known []string
	for _, path := range tried {
		entries, _ := os.ReadDir(filepath.Dir(filepath.Clean(path))) // most do not exist
		for _, entry := range entries {
			known = append(known, entry.Name())
		}
	}
	dir, base := filepath.Split(strings.TrimRight(name, "/"))
	if meant := suggest.Closest(base, known); meant != "" && meant != base {
		return dir + meant
	}
	return ""
}

// varsFiles checks the vars_files of the play. Of a list of alternatives, one must exist.
func (s *site) varsFiles() {
	for _, entry := range s.play.VarsFiles {
		alternatives := []any{entry}
		if list, ok := entry.(*value.List); ok {
			alternatives = list.Items
		}
		var last missingFile
		for _, v := range alternatives {
			m := missingFile{subject: subject{file, value.Str(v), placeOf(v, s.play.Pos)}}
			names, known := s.expand(value.Str(v))
			if !known {
				s.unchecked[m.subject] = true
				last = missingFile{}
				break
			}
			path, tried, found := s.scope.FindFile("vars", names[0])
			if found {
				if isSmallFile(path) {
					s.project.VariablesUsed(path)
				}
				last = missingFile{}
				break
			}
			m.tried = tried
			m.text = "The file '" + m.name + "' of vars_files was not found. A run continues without its variables."
			m.mayBeThere = last.mayBeThere || !s.inProject(names[0]) || s.writers.mayHaveWrittenAny
			last = m
		}
		if last.text != "" {
			s.noteMissing(last)
		}
	}
}

// sourceArgument returns the argument that names the controller file of the task, and the directory
// in which it is searched. certain is false if a template decides whether the file is on the host.
func (s *site) sourceArgument() (v any, dir string, certain bool) {
	args := s.task.Args
	first := func(names ...string) any {
		for _, name := range names {
			if v := args.Lookup(name); value.Truth(v) {
				return v
			}
		}
		return nil
	}
	action := s.action()
	switch action {
	case "template":
		return first("src"), "templates", true
	case "script":
		return first("_raw_params", "cmd"), "files", true
	case "include_vars":
		return first("file", "_raw_params"), "vars", true
	case "copy", "unarchive", "assemble":
	default:
		return nil, "", true
	}
	remote, copied := args.Lookup("remote_src"), args.Lookup("copy")
	hidden := remote == nil && (s.hasModuleDefaults() || first("_variable_params", "_raw_params") != nil)
	if hidden || playbook.MaybeTemplate(remote) || playbook.MaybeTemplate(copied) {
		return first("src"), "files", false
	}
	onController := isFalse(remote) || (remote == nil && action != "assemble" && !isFalse(copied))
	if !onController {
		return nil, "", true
	}
	return first("src"), "files", true
}

// source checks the file that the task reads on the controller.
func (s *site) source() {
	v, dir, certain := s.sourceArgument()
	text, isText := value.Text(v)
	if !isText {
		return
	}
	pos := placeOf(v, s.task.Pos)
	if s.action() == "script" {
		text = scriptName(text)
	}
	names, known := s.expand(text)
	if !known || !certain || text == "" {
		s.unchecked[subject{file, text, pos}] = true
		return
	}
	for _, name := range names {
		path := s.find(dir, name, pos, false)
		switch {
		case path == "":
		case dir == "templates":
			if opt, known := delimiters(s.task.Args); known && !s.hasModuleDefaults() {
				s.templateFile(path, opt, false, pos)
			} else {
				s.unchecked[subject{file, name, pos}] = true
			}
		case dir == "vars" && isSmallFile(path) && !s.inspected[path]:
			s.inspected[path] = true
			s.Variables(s.project.LoadVariables(path))
			if !s.expectsMissing(name) {
				s.project.VariablesUsed(path)
			}
		}
	}
}

// scriptName returns the first word of a command line, with its templates, or "".
func scriptName(line string) string {
	if strings.Contains(line, "{%") {
		return ""
	}
	line = expression.ReplaceAllStringFunc(strings.TrimSpace(line), func(text string) string {
		return strings.Join(strings.Fields(text), "")
	})
	name, err := actions.ScriptName(line)
	if err != nil {
		return ""
	}
	return name
}

// delimiters returns the options of the template module that change the syntax, and whether they
// are constant.
func delimiters(args *value.Dict) (opt template.FileOptions, known bool) {
	known = !args.Has("_variable_params") && !args.Has("_raw_params")
	for name, field := range map[string]*string{
		"block_start_string": &opt.BlockStart, "block_end_string": &opt.BlockEnd,
		"variable_start_string": &opt.VariableStart, "variable_end_string": &opt.VariableEnd,
		"comment_start_string": &opt.CommentStart, "comment_end_string": &opt.CommentEnd,
	} {
		if v := args.Lookup(name); v != nil {
			*field = value.Str(v)
			known = known && !playbook.MaybeTemplate(v)
		}
	}
	return opt, known
}

var (
	directoryVariable = lazyregexp.New(`\{\{\s*(role_path|playbook_dir)\s*\}\}`)
	simpleVariable    = lazyregexp.New(`\{\{\s*(\w+)(?:\.(\w+))?\s*\}\}`)
)

// expand returns the names that a text stands for, and whether they are known. It fills in
// role_path, playbook_dir and the items of a loop that is written out.
func (s *site) expand(text string) (names []string, known bool) {
	text = s.withDirectories(text)
	if !isTemplate(text) {
		return []string{text}, true
	}
	variable, items := s.loopVariable(), s.loopItems()
	if len(items) == 0 {
		return nil, false
	}
	for _, item := range items {
		name := simpleVariable.ReplaceAllStringFunc(text, func(use string) string {
			match := simpleVariable.FindStringSubmatch(use)
			v := item
			if match[2] != "" {
				d, _ := item.(*value.Dict)
				v = d.Lookup(match[2])
			}
			if part, isText := value.Text(v); isText && match[1] == variable {
				return s.withDirectories(part)
			}
			return use
		})
		if isTemplate(name) || name == "" {
			return nil, false
		}
		names = append(names, name)
	}
	return names, true
}

func (s *site) withDirectories(text string) string {
	return directoryVariable.ReplaceAllStringFunc(text, func(use string) string {
		switch {
		case strings.Contains(use, "playbook_dir") && !s.play.roleAlone:
			return s.play.Dir
		case strings.Contains(use, "role_path") && s.task != nil && s.task.Role != nil:
			return s.task.Role.Path
		}
		return use
	})
}

func (s *site) loopVariable() string {
	if s.task != nil && s.task.LoopControl != nil && s.task.LoopControl.LoopVar != nil {
		return value.Str(s.task.LoopControl.LoopVar)
	}
	return "item"
}

// loopLookup returns the short name of the lookup in with_NAME, or "".
func (s *site) loopLookup() string {
	return actions.Short(s.keywords.Text(playbook.LoopWith))
}

// loopItems returns the items of a loop that is written out, unless a condition may skip some.
func (s *site) loopItems() []any {
	list, isList := s.keywords.Value(playbook.Loop).(*value.List)
	if !isList || !slices.Contains([]string{"", "items", "list"}, s.loopLookup()) {
		return nil
	}
	if len(s.keywords.List(playbook.When)) > 0 && s.conditionMayUseItem() {
		return nil
	}
	return list.Items
}

// conditionMayUseItem reports whether a condition names the loop variable, or the task has
// variables that may.
func (s *site) conditionMayUseItem() bool {
	return s.task.Vars.Len() > 0 || slices.ContainsFunc(s.keywords.List(playbook.When), func(condition any) bool {
		return strings.Contains(value.Str(condition), s.loopVariable())
	})
}
