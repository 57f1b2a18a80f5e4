package findings

import (
	"path/filepath"
	"slices"
	"strings"

	"volant/actions"
	"volant/controller/project/lang/compile"
	"volant/controller/project/lang/playbook"
	"volant/internal/lazyregexp"
	"volant/internal/py/value"
)

// writers are the tasks that may create files on the controller, or that test for them there.
type writers struct {
	// mayHaveWrittenAny says that an earlier task of the playbook may have created files whose
	// names it does not show.
	mayHaveWrittenAny bool
	// fetched says that an earlier task of the playbook fetches files.
	fetched bool
	// paths are the arguments of such tasks in all playbooks, each with the place of its task.
	paths map[string]value.Pos
}

func (w *writers) beginPlaybook() { w.mayHaveWrittenAny, w.fetched = false, false }

// singleFileModules create nothing but the path that they are given.
var singleFileModules = []string{"blockinfile", "file", "get_url", "lineinfile", "replace", "template", "uri"}

// notInProject are modules that create no files in a project.
var notInProject = []string{"apt", "cron", "dnf", "group", "package", "pip", "service", "systemd", "systemd_service", "tempfile"}

// add notes what the task of a site may create.
func (w *writers) add(s *site) {
	t := s.task
	short := actions.Short(t.Resolved)
	fetches := short == "fetch" || (strings.HasSuffix(short, "synchronize") && t.Args.Has("mode"))
	w.fetched = w.fetched || fetches
	spec, _ := actions.Lookup(t.Resolved)
	if spec.Controller || t.Include != playbook.NotInclude {
		return
	}
	var paths []string
	for key, v := range t.Args.All() {
		if isInput := key == "src" || key == "content"; !isInput || fetches {
			eachTemplate(v, func(text *value.Template) { paths = append(paths, text.Text) })
		}
	}
	// The inventory may make any host local. A task that writes to the project expects that.
	inProject := slices.ContainsFunc(paths, func(path string) bool {
		return strings.Contains(path, "playbook_dir") || strings.Contains(path, "role_path") || s.beginsInProject(path)
	})
	if dest, _ := value.Text(t.Args.Lookup("dest")); dest != "" && !strings.ContainsAny(dest[:1], "/~${") {
		inProject = true
	}
	if !fetches && !inProject && !s.mayBeLocal() {
		return
	}
	if w.paths == nil {
		w.paths = map[string]value.Pos{}
	}
	for _, path := range paths {
		w.paths[path] = t.Pos
	}
	w.mayHaveWrittenAny = w.mayHaveWrittenAny || s.mayWriteAny()
}

// leadingVariable captures the variable with which a path begins.
var leadingVariable = lazyregexp.New(`^\{\{\s*(\w+)`)

// beginsInProject reports whether a path begins with a variable that some file sets to a path in
// the project.
func (f *Finder) beginsInProject(path string) bool {
	if f.projectPaths == nil {
		f.projectPaths = projectPaths(f.variables)
	}
	match := leadingVariable.FindStringSubmatch(path)
	return match != nil && f.projectPaths[match[1]]
}

// projectPaths returns the variables whose value begins with a directory of the project, directly
// or through other variables.
func projectPaths(variables []*value.Dict) map[string]bool {
	users := map[string][]string{} // by the variable with which their value begins
	for _, d := range variables {
		for name, v := range d.All() {
			text, _ := value.Text(v)
			if match := leadingVariable.FindStringSubmatch(text); match != nil {
				users[match[1]] = append(users[match[1]], value.Str(name))
			}
		}
	}
	found := map[string]bool{}
	for queue := []string{"playbook_dir", "role_path", "inventory_dir"}; len(queue) > 0; queue = queue[1:] {
		if name := queue[0]; !found[name] {
			found[name] = true
			queue = append(queue, users[name]...)
		}
	}
	return found
}

// mayWriteAny reports whether the task may create files whose names are not in its arguments.
func (s *site) mayWriteAny() bool {
	short := actions.Short(s.task.Resolved)
	if readOnly, _ := compile.ReadOnly(s.task); readOnly || slices.Contains(notInProject, short) {
		return false
	}
	args := s.task.Args
	if short == "command" || short == "shell" {
		line := value.Str(args.Lookup("_raw_params"))
		if args.Has("cmd") {
			line = value.Str(args.Lookup("cmd"))
		}
		program, _, _ := strings.Cut(line, " ")
		simple := slices.Contains([]string{"echo", "true", "false", "cat", "test", "sleep"}, filepath.Base(program))
		return !simple || strings.ContainsAny(line, ">|;&`$\n")
	}
	singleFile := slices.Contains(singleFileModules, short) || (short == "copy" && args.Has("content"))
	if !singleFile {
		return true
	}
	if state := value.Str(args.Lookup("state")); state == "directory" || state == "absent" {
		return false
	}
	return slices.ContainsFunc([]string{"dest", "path", "name"}, func(name string) bool {
		path, _ := value.Text(args.Lookup(name))
		return strings.HasSuffix(path, "/") || strings.Contains(filepath.Base(path), "}}")
	})
}

// names reports whether a task other than reader names the file.
func (w *writers) names(name string, reader *playbook.Task) bool {
	base := filepath.Base(name)
	for path, pos := range w.paths {
		if (reader == nil || pos != reader.Pos) && strings.Contains(path, base) {
			return true
		}
	}
	return false
}

// mayBeLocal reports whether the playbook shows that the task may run on the controller.
func (s *site) mayBeLocal() bool {
	delegate := s.keywords.Value(playbook.DelegateTo)
	return playbook.MaybeTemplate(delegate) || isLocalhost(delegate) || s.hostMayBeLocal()
}

// hostMayBeLocal reports whether the playbook shows that the task's host may be the controller.
func (s *site) hostMayBeLocal() bool {
	if v := s.keywords.Value(playbook.Connection); playbook.MaybeTemplate(v) || strings.HasSuffix(value.Str(v), "local") {
		return true
	}
	setsConnection := func(d *value.Dict) bool { return d.Has("ansible_connection") }
	if setsConnection(s.play.Vars) || slices.ContainsFunc(s.task.Chain(), setsConnection) {
		return true
	}
	return slices.ContainsFunc(s.play.Keywords.List(playbook.Hosts), isLocalhost)
}

func isLocalhost(v any) bool {
	name := value.Str(v)
	return strings.Contains(name, "localhost") || strings.Contains(name, "127.0.0.1") || name == "::1" || name == "local"
}
