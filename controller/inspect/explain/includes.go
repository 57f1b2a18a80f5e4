package explain

import (
	"cmp"
	"context"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"volant/controller/project/lang/compile"
	"volant/controller/project/lang/playbook"
	"volant/controller/project/lang/template"
	"volant/controller/project/lang/vars"
	"volant/controller/project/usererr"
	"volant/internal/lazyregexp"
	"volant/internal/py/value"
)

// maxFiles bounds the files that are read for one name or directory.
const maxFiles = 200

// publicRole is the reason of the setters of a role that only some runs include.
const publicRole = "a conditionally included public role"

var templatePart = lazyregexp.New(`(?s)\{\{.*?\}\}|\{%.*%\}`)

// pattern renders a name, with * for the parts that only a run knows.
func (s *site) pattern(ctx context.Context, raw any) string {
	if ev := s.render(ctx, raw); ev.known() {
		return value.Str(ev.value)
	}
	text, ok := value.Text(raw)
	if !ok {
		return "*"
	}
	return templatePart.ReplaceAllStringFunc(text, func(part string) string {
		if ev := s.render(ctx, value.NewTemplate(part, value.Pos{})); ev.known() {
			return value.Str(ev.value)
		}
		return "*"
	})
}

// candidates returns the files that match a name which only a run knows, in the first directory of
// the search path that has any. The statement is reported, because a run may name another file.
func (s *site) candidates(ctx context.Context, raw any, dir string, like setter) (files []string) {
	s.unread(like.reason+": only a run knows the file name; the files that match it were searched", like.def.pos)
	pattern := s.pattern(ctx, raw)
	s.evaluate(ctx, func(scope *template.Scope) (any, error) {
		found, tried, _ := scope.FindFile(dir, pattern)
		if found != "" || filepath.IsAbs(pattern) {
			tried = []string{cmp.Or(found, pattern)}
		}
		for _, glob := range tried {
			files, _ = filepath.Glob(glob) // a malformed pattern matches nothing
			files = slices.DeleteFunc(files, func(file string) bool {
				info, err := os.Stat(file)
				return err != nil || !info.Mode().IsRegular() || file == like.def.pos.File ||
					s.role != nil && strings.HasPrefix(file, filepath.Join(s.role.Path, dir, "main."))
			})
			if len(files) > 0 {
				break
			}
		}
		return files, nil
	})
	if len(files) > maxFiles {
		return nil
	}
	return files
}

// fileSetters returns setters for the variables in files, or for any variable if the files are not known.
func (e *explainer) fileSetters(files []string, like setter) (out []*setter) {
	anything := like
	anything.name = "*"
	if len(files) == 0 {
		return []*setter{&anything}
	}
	like.reason += " at " + e.short(locate(like.def.pos))
	for _, file := range files {
		data, _, _ := e.project.Files.LoadQuietly(file) // a file that is not YAML defines nothing
		if err := e.secrets.lockedFile(); err != nil {
			e.note("%s", err)
			out = append(out, &anything)
		}
		if d, ok := data.(*value.Dict); ok {
			out = append(out, e.settersOf(d, like)...)
		}
	}
	return out
}

func (w *walk) includeVars(ctx context.Context, s *site, t *playbook.Task, like setter) {
	like.def.level = vars.IncludeVars
	raw := cmp.Or(t.Args.Lookup("file"), t.Args.Lookup("_raw_params"), t.Args.Lookup("dir"))
	sites, _ := s.items(ctx, t, "vars")
	for _, item := range sites {
		if name := t.Args.Lookup("name"); name != nil {
			w.define(like, item.pattern(ctx, name))
			continue
		}
		ev := item.evaluate(ctx, func(scope *template.Scope) (any, error) {
			name, _, err := scope.Render(raw)
			found, _, _ := scope.FindFile("vars", strings.TrimSpace(value.Str(name)))
			return found, err
		})
		switch {
		case raw == nil || !ev.known() && t.Args.Has("dir"):
			w.define(like, "*")
		case !ev.known():
			w.setters.add(w.fileSetters(item.candidates(ctx, raw, "vars", like), like)...)
		case ev.value == "":
			w.unread("include_vars: the file does not exist yet", t.Pos)
		default:
			w.setters.add(w.fileSetters(filesBelow(value.Str(ev.value)), like)...)
		}
	}
}

// filesBelow returns path, or the files below it if it is a directory. It returns nil for too many.
func filesBelow(path string) (files []string) {
	path, _ = filepath.EvalSymlinks(path)
	_ = filepath.WalkDir(path, func(file string, _ fs.DirEntry, _ error) error { // a run reports what is unreadable
		if info, err := os.Stat(file); err == nil && info.Mode().IsRegular() {
			files = append(files, file)
		}
		if len(files) > maxFiles {
			files = nil
			return fs.SkipAll
		}
		return nil
	})
	return files
}

// include splices in the tasks of include_tasks or include_role.
func (w *walk) include(ctx context.Context, s *site, step *compile.Step, runs chance, like setter) {
	t := step.Task
	if slices.ContainsFunc(t.Includes(), func(outer *playbook.Task) bool { return outer.Pos == t.Pos }) {
		return // recursion adds no statements
	}
	sites, known := s.items(ctx, t, "files")
	if !known {
		runs = max(runs, maybe)
	}
	done := map[string]bool{}
	splice := func(inc compile.Inclusion, runs chance, guessed bool) {
		if key := fmt.Sprint(inc.File, inc.Role, inc.From, runs); !done[key] {
			done[key] = true
			inc.At, inc.Hosts = step, w.hosts
			w.splice(inc, runs, guessed, like)
		}
	}
	for _, item := range sites {
		inc, ok := w.inclusion(ctx, item, step)
		switch {
		case ok:
			splice(inc, max(runs, item.condition(ctx)), w.guessed[step.Splice])
		case w.guessed[step.Splice]:
			w.unread(like.reason+": only a run knows the name", t.Pos)
		default:
			var files []string
			if t.Include == playbook.IncludeTasks {
				files = item.candidates(ctx, t.Args.Lookup("_raw_params"), "tasks", like)
			}
			for _, file := range files {
				splice(compile.Inclusion{File: file}, max(runs, maybe), true)
			}
			if len(files) == 0 {
				w.define(like, "*")
			}
		}
	}
}

// inclusion renders what a statement includes, and reports whether that is known before a run.
func (w *walk) inclusion(ctx context.Context, s *site, step *compile.Step) (inc compile.Inclusion, ok bool) {
	t := step.Task
	plain := t.Args.Clone()
	plain.Delete("apply") // its templates belong to the included tasks
	ev := s.render(ctx, plain)
	args, ok := ev.value.(*value.Dict)
	if !ok || !ev.known() {
		return inc, false
	}
	if item, _, ok := s.vars.Own(loopVariable(t)); ok && t.Args.Has("apply") { // its tags may need the item
		inc.Vars = value.DictOf(loopVariable(t), item)
	}
	if t.Include == playbook.IncludeTasks {
		inc.File = w.plan.Locate(step, value.Str(args.Lookup("_raw_params")), func(raw any) (any, error) {
			ev := s.render(ctx, raw)
			return ev.value, ev.err
		})
		return inc, true
	}
	inc.Role, inc.From, inc.Options = value.Str(cmp.Or(args.Lookup("name"), args.Lookup("role"))), map[string]string{}, value.NewDict(0)
	for key, v := range args.All() {
		if kind, ok := strings.CutSuffix(value.Str(key), "_from"); ok && v != nil {
			inc.From[kind] = value.Str(v)
		} else if key == "public" && v != nil {
			inc.Options.Set(key, v)
		}
	}
	return inc, true
}

func (w *walk) splice(inc compile.Inclusion, runs chance, guessed bool, like setter) {
	before := len(w.plan.Play.Roles)
	sp, err := w.plan.Include(inc)
	if locked := w.secrets.lockedFile(); locked != nil {
		w.note("%s", locked)
		w.define(like, "*")
	} else if usererr.Is(err, usererr.Undefined) && !guessed {
		w.define(like, "*")
	} else if err != nil && !guessed {
		w.unread(like.reason+": "+w.project.Masker.Mask(usererr.Brief(err)), like.def.pos)
	}
	if err != nil {
		return
	}
	w.splices[sp], w.guessed[sp] = runs, guessed
	for _, role := range w.plan.Play.Roles[before:] {
		if runs == always || !role.Public {
			continue
		}
		role.Public = false
		for _, r := range append(role.AllDependencies(), role) {
			w.local = append(w.local, w.settersOf(r.Defaults, setter{reason: publicRole, ofRole: true, def: definition{level: vars.RoleDefaults}})...)
			w.local = append(w.local, w.settersOf(r.RoleVars, setter{reason: publicRole, ofRole: true, def: definition{level: vars.RoleVars}})...)
		}
	}
}
