package explain

import (
	"context"
	"errors"
	"regexp"
	"slices"
	"strings"

	"volant/controller/project/lang/playbook"
	"volant/controller/project/lang/vars"
	"volant/controller/project/usererr"
	"volant/internal/py/value"
)

// The name of a file or role may be computed from vault content. Locations and messages quote such
// names, so their computed parts are masked by their text once the report is complete.

// noteName notes the computed parts of a name, if it depends on vault content. raw is the name as written.
func (e *explainer) noteName(raw any, ev *evaluation) {
	name, ok := value.Text(ev.value)
	if !ok || !ev.secret {
		return
	}
	var literal []string
	if t, ok := raw.(*value.Template); ok {
		literal = strings.Split(t.Text, "/")
	}
	for part := range strings.SplitSeq(name, "/") {
		if strings.Trim(part, ".") != "" && !slices.Contains(literal, part) && !slices.Contains(e.hidden, part) {
			e.hidden = append(e.hidden, part)
		}
	}
}

// nameRenderer notes the names that the loader renders.
type nameRenderer struct {
	*vars.Renderer
	note func(p *playbook.Play, t *playbook.Task, extra *value.Dict, raw any)
}

// Render implements playbook.Renderer.
func (r nameRenderer) Render(p *playbook.Play, t *playbook.Task, extra *value.Dict, raw any) (any, error) {
	out, err := r.Renderer.Render(p, t, extra, raw)
	if err == nil {
		r.note(p, t, extra, raw)
	}
	return out, err
}

// watchNames makes the loader note the names of roles, imports and unreadable vars_files.
func (e *explainer) watchNames(ctx context.Context) {
	variables := e.loader.Variables
	e.loader.Variables = func(play *playbook.Play) error { return e.noteVarsFiles(ctx, play, "", variables(play)) }
	e.loader.Render = nameRenderer{vars.NewRenderer(ctx, e.store, e.project.Engine), func(p *playbook.Play, t *playbook.Task, extra *value.Dict, raw any) {
		e.noteNameIn(ctx, p, t, "", extra, raw)
	}}
}

// noteNameIn is noteName outside of the walk of a play. p and t may be nil.
func (e *explainer) noteNameIn(ctx context.Context, p *playbook.Play, t *playbook.Task, host string, extra *value.Dict, raw any) {
	if e.secrets.opened.Load() == 0 {
		return
	}
	s := &site{explainer: e, search: []string{e.store.Basedir()}}
	var err error
	if p == nil {
		s.vars, err = e.store.Host(host, e.store.Basedir())
	} else {
		s.search = []string{p.Dir}
		s.vars, err = e.store.Play(p, "", nil).For(ctx, host, t, nil)
	}
	if err != nil {
		return
	}
	for name, v := range extra.All() {
		s.vars.Set(value.Str(name), v, false)
	}
	e.noteName(raw, s.render(ctx, raw))
}

// noteVarsFiles notes the names in a play's vars_files if reading its variables failed with err. It returns err.
func (e *explainer) noteVarsFiles(ctx context.Context, play *playbook.Play, host string, err error) error {
	if err == nil {
		return nil
	}
	locked, all := e.secrets.lockedFile(), play.VarsFiles
	for i, entry := range all {
		play.VarsFiles = all[:i]
		mapLeaves(entry, func(name any) any {
			e.noteNameIn(ctx, play, nil, host, nil, name)
			return nil
		})
	}
	play.VarsFiles = all
	_ = e.secrets.lockedFile()
	if locked != nil {
		return locked
	}
	return err
}

// hideNames masks the noted names in the report and in err, which it returns.
func (e *explainer) hideNames(err error) error {
	if len(e.hidden) == 0 {
		return err
	}
	quoted := make([]string, len(e.hidden))
	for i, name := range e.hidden {
		quoted[i] = regexp.QuoteMeta(strings.ToValidUTF8(name, "\ufffd"))
	}
	slices.SortFunc(quoted, func(a, b string) int { return len(b) - len(a) })
	names := regexp.MustCompile(`(^|\b|\W)(?:` + strings.Join(quoted, "|") + `)($|\b|\W)`)
	hide := func(texts ...*string) {
		for _, text := range texts {
			*text = names.ReplaceAllString(*text, "${1}"+mask+"${2}")
		}
	}
	e.report.eachText(hide)
	for cause := err; cause != nil; cause = errors.Unwrap(cause) {
		if u, ok := errors.AsType[*usererr.Error](cause); ok && names.MatchString(u.Pos.File+" "+u.Help) || names.MatchString(cause.Error()) {
			text := usererr.Brief(err)
			hide(&text)
			return usererr.New(usererr.KindOf(err), value.Pos{}, "%s", text).WithHelp("Details are hidden because a name is computed from vault content.")
		}
	}
	return err
}

// eachText passes f the file names, titles and messages of a report.
func (r *Report) eachText(f func(...*string)) {
	causes := func(list []Cause) {
		for i := range list {
			f(&list[i].File, &list[i].Reason)
		}
	}
	var variable func(*Variable)
	variable = func(v *Variable) {
		f(&v.Error)
		causes(v.RunTime)
		for _, d := range append([]*Definition{v.Definition}, v.Overrides...) {
			if d != nil {
				f(&d.File)
			}
		}
		for _, u := range v.Uses {
			variable(u)
		}
	}
	for _, s := range r.Scopes {
		variable(s.Variable)
		if s.Play != nil {
			f(&s.Play.File)
		}
		for _, t := range s.Tasks {
			f(&t.File, &t.Name)
		}
	}
	causes(r.Unread)
	for i := range r.Notes {
		f(&r.Notes[i])
	}
}

// title returns the name of a play or task, unless its file is encrypted.
func (e *explainer) title(name string, pos value.Pos) string {
	if e.secrets.encrypted(pos.File) {
		return mask
	}
	return name
}
