package explain

import (
	"cmp"
	"context"
	"path"
	"slices"
	"strings"

	"volant/controller/engine/run"
	"volant/controller/project/lang/compile"
	"volant/controller/project/lang/playbook"
	"volant/controller/project/lang/vars"
	"volant/controller/project/usererr"
	"volant/internal/py/value"
)

// maxSteps bounds the tasks of one play, with those that it includes.
const maxSteps = 50000

// chance says whether the host runs a statement.
type chance int

const (
	always chance = iota
	maybe
	never
)

// walk follows one play.
type walk struct {
	*explainer
	plan     *compile.Plan
	vars     *vars.Play
	shown    *Play           // nil if the play does not target the host
	host     string          // for which includes are resolved
	hosts    []string        // of the play
	members  map[string]bool // the same; nil if only a run knows them
	chance   chance          // of every remaining task
	local    []*setter       // that end with the play
	splices  map[*compile.Splice]chance
	guessed  map[*compile.Splice]bool // see candidates
	scopes   map[string]*Scope        // by fingerprint
	notified bool
}

func (e *explainer) playbook(ctx context.Context, name string) error {
	e.withheld = nil
	book, err := e.loader.Load(name)
	if err != nil {
		return err
	}
	for _, plugin := range e.withheld {
		e.note("The playbook uses %s while it is loaded, which was not run.", plugin)
	}
	for i, play := range book.Plays {
		if err := e.play(ctx, play, i+1); err != nil {
			return err
		}
	}
	return nil
}

func (e *explainer) play(ctx context.Context, play *playbook.Play, number int) error {
	w := &walk{
		explainer: e, host: e.report.Host,
		splices: map[*compile.Splice]chance{}, guessed: map[*compile.Splice]bool{}, scopes: map[string]*Scope{},
	}
	for _, entry := range play.VarsPrompt {
		name := templatePart.ReplaceAllString(value.Str(entry.Lookup("name")), "*")
		w.local = append(w.local, &setter{reason: "vars_prompt", name: name, def: definition{level: vars.PlayPrompt, pos: cmp.Or(entry.Pos(), play.Pos)}})
	}
	name, err := w.selectHosts(ctx, play)
	if err != nil || len(w.hosts) == 0 {
		return err
	}
	if slices.Contains(w.hosts, w.host) {
		title := cmp.Or(play.Keywords.Text(playbook.Name), strings.Join(playbook.TextList(play.Keywords.Value(playbook.Hosts)), ","))
		w.shown = &Play{Number: number, Name: e.title(title, play.Pos), Location: locate(play.Pos), Uncertain: w.chance == maybe}
	} else {
		w.host = w.hosts[0]
	}
	config := e.project.Config
	w.plan, err = compile.Compile(e.loader, play, compile.Options{Tags: run.TagList(config.Strings("TAGS_RUN"), nil), SkipTags: run.TagList(config.Strings("TAGS_SKIP"), nil)})
	if err != nil {
		return err
	}
	w.vars = e.store.Play(w.plan.Play, name, nil)
	w.vars.SetBatch(&vars.Batch{All: w.hosts, Hosts: w.hosts})
	w.gather(play)
	if err := w.boundary(ctx, func(s *Scope) { s.Start = true }); err != nil {
		return err
	}
	for step := range w.plan.Steps() {
		if step.Number > maxSteps {
			return usererr.New(usererr.Generic, play.Pos, "the play has more than %d tasks", maxSteps)
		}
		if err := cmp.Or(ctx.Err(), w.step(ctx, step)); err != nil {
			return err
		}
	}
	return w.boundary(ctx, func(s *Scope) { s.End = true })
}

// selectHosts finds the hosts of the play, and returns its rendered name.
func (w *walk) selectHosts(ctx context.Context, play *playbook.Play) (name string, err error) {
	c, err := w.store.Play(play, "", nil).For(ctx, "", nil, nil)
	if err != nil {
		return "", w.noteVarsFiles(ctx, play, "", err)
	}
	s := &site{explainer: w.explainer, vars: c, search: []string{play.Dir}, local: w.local}
	pattern := s.render(ctx, play.Keywords.Value(playbook.Hosts))
	if pattern.err != nil || len(pattern.causes) > 0 {
		w.hosts, w.chance = []string{w.host}, maybe
		return "", nil
	}
	patterns := playbook.TextList(pattern.value)
	if v, err := w.loader.Finish(play); err == nil { // other keywords may need a prompt
		name, patterns = v.Name, v.Hosts
	}
	if ev := s.render(ctx, play.Keywords.Value(playbook.Name)); !ev.known() {
		name = mask
		w.local = append(w.local, &setter{reason: "the name of the play", name: "ansible_play_name", def: definition{level: vars.Magic, pos: play.Pos}})
	}
	found, err := w.project.Inventory.SelectForPlay(patterns...)
	if err != nil {
		return "", err
	}
	for _, h := range found {
		w.hosts = append(w.hosts, h.Name)
	}
	terms := strings.FieldsFunc(strings.Join(patterns, ","), func(r rune) bool { return strings.ContainsRune(",:&![ ", r) })
	for _, group := range w.groups {
		if slices.ContainsFunc(terms, func(term string) bool { return term != "all" && (matches(group, term) || matches(term, group)) }) && !slices.Contains(w.hosts, w.host) {
			w.hosts, w.chance = append(w.hosts, w.host), maybe
			return name, nil
		}
	}
	w.members = map[string]bool{}
	for _, h := range w.hosts {
		w.members[h] = true
	}
	return name, nil
}

func matches(pattern, name string) bool {
	ok, _ := path.Match(pattern, name) // a malformed pattern matches nothing
	return ok
}

// gather notes the facts that the play gathers before its tasks.
func (w *walk) gather(play *playbook.Play) {
	policy := w.project.Config.String("DEFAULT_GATHERING")
	wanted := policy != "explicit"
	if play.Values != nil && play.Values.GatherFacts != nil {
		wanted = *play.Values.GatherFacts
	} else if v, ok := play.Keywords.Get(playbook.GatherFacts); ok {
		wanted = v != false
	}
	hosts := map[string]bool{}
	for _, h := range w.hosts {
		hosts[h] = policy != "smart" || !w.store.Gathered(h)
	}
	if wanted && w.plan.Setup != nil {
		w.setters.add(&setter{reason: "gathering facts", name: factNames, def: definition{level: vars.HostFacts, pos: play.Pos}, hosts: hosts})
	}
}

// boundary explains the variable outside of tasks.
func (w *walk) boundary(ctx context.Context, mark func(*Scope)) error {
	if w.shown == nil {
		return nil
	}
	s, err := w.site(ctx, w.host, nil)
	if err == nil {
		mark(w.scope(ctx, s))
	}
	return err
}

// scope returns the scope that a site belongs to.
func (w *walk) scope(ctx context.Context, s *site) *Scope {
	key := s.fingerprint(ctx)
	if w.scopes[key] == nil {
		w.scopes[key] = &Scope{Play: w.shown, Variable: s.describe(ctx)}
		w.report.Scopes = append(w.report.Scopes, w.scopes[key])
	}
	return w.scopes[key]
}

// site returns the variables of a step, or those of the play if step is nil.
func (w *walk) site(ctx context.Context, host string, step *compile.Step) (*site, error) {
	play := w.plan.Play
	s := &site{explainer: w.explainer, search: []string{play.Dir}, keywords: play.Keywords, local: slices.Clip(w.local)}
	var task *playbook.Task
	if step != nil {
		task = step.Task
		s.search, s.role, s.keywords = task.SearchPathFrom(play.Dir), task.Role, step.Keywords
		for _, t := range append(task.Includes(), task) {
			s.local = append(s.local, loopSetters(t)...)
		}
		if inRescue(step) {
			s.local = append(s.local, &setter{reason: "rescue", name: "ansible_failed_*", def: definition{level: vars.SetFacts, pos: task.Pos}})
		}
	}
	var err error
	if s.vars, err = w.vars.For(ctx, host, task, s.keywords.Value(playbook.Environment)); err != nil {
		return nil, w.noteVarsFiles(ctx, play, host, err)
	}
	s.vars.Set("ansible_search_path", value.Strings(s.search...), false)
	for _, entry := range play.VarsFiles {
		s.local = append(s.local, s.varsFileSetters(ctx, entry)...)
	}
	return s, nil
}

// varsFileSetters returns the variables that an entry of vars_files may define, if only a run knows its name.
func (s *site) varsFileSetters(ctx context.Context, entry any) (out []*setter) {
	names := []any{entry}
	if list, ok := entry.(*value.List); ok {
		names = list.Items
	}
	uncertain := false // an alternative that only a run knows may come first
	for _, name := range names {
		ev := s.render(ctx, name)
		s.noteName(name, ev)
		if uncertain = uncertain || len(ev.causes) > 0; !uncertain && ev.err != nil {
			s.unread("vars_files: skipped, because its name uses an undefined variable", value.PosOf(name))
		}
		if uncertain {
			like := setter{reason: "vars_files", def: definition{level: vars.PlayFiles, pos: value.PosOf(name)}}
			inPlay := *s
			inPlay.search, inPlay.role = s.search[len(s.search)-1:], nil
			out = append(out, s.fileSetters(inPlay.candidates(ctx, name, "vars", like), like)...)
		}
	}
	return out
}

func inRescue(step *compile.Step) bool {
	rescue := step.Part == compile.InRescue
	for span := step.Span; span != nil; span = span.Parent {
		rescue = rescue || span.Part == compile.InRescue
	}
	return rescue
}
