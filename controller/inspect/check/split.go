package check

import (
	"cmp"
	"context"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"volant/controller/change/plan"
	"volant/controller/project/lang/compile"
	"volant/controller/project/lang/playbook"
	"volant/controller/server/setup/jobs"
	"volant/internal/jobenv"
	"volant/internal/lazyregexp"
	"volant/internal/py/value"
)

const maxTemplateSize = 1 << 20

var (
	// playHostsUse has a group that matches if only the first host is read, which every run has.
	playHostsUse = lazyregexp.New(`\b(?:ansible_play_(?:hosts(?:_all)?|batch)|play_hosts)\b(\[0\]|\s*\|\s*first\b)?`)
	templateName = lazyregexp.New(`(?:\b(?:include|import|extends|from)\s+|template['"]\s*,\s*)['"]([^'"]+)['"]`)
	identifier   = lazyregexp.New(`\w+`)
)

// hazards say what goes wrong with a feature in one kind of run, and what to do about it. A feature
// without a text works there.
type hazards struct {
	serial, playHosts string
	// runOnce follows the name of a task. stops, unless nil, selects among the tasks.
	runOnce string
	stops   func(t *playbook.Task, kw playbook.Keywords) bool
	// hostvars says that the run lacks the facts and results of the job's other hosts.
	hostvars bool
}

// hazardsOf returns the hazards of the kind of run that a scan is about.
func (s *scanner) hazardsOf(scan jobs.Scan) hazards {
	const ifChanged = " if it would change something; "
	switch {
	case scan.Rollback:
		return hazards{
			runOnce: "makes volant rollback refuse the job, because check mode cannot tell what it changes; " +
				"give it creates or removes, move it into a job of its own, or roll back with --run-once",
			stops: func(t *playbook.Task, kw playbook.Keywords) bool { return compile.LacksCheckMode(s.c.names, t, kw) },
		}
	case scan.Partial != "":
		return hazards{
			runOnce: "stops a " + string(scan.Partial) + ifChanged + scan.Partial.Advice(),
			stops: func(_ *playbook.Task, kw playbook.Keywords) bool {
				return scan.Partial != jobenv.PartialAlert || !strings.Contains(value.Repr(playbook.Plain(kw.Value(playbook.When))), "not volant_alerts")
			},
		}
	case scan.Converge != nil:
		h := hazards{playHosts: "the list of the play's hosts has only those of one convergence run; use groups instead", hostvars: true}
		if !scan.Converge.RunOnce {
			h.runOnce = "stops a convergence run or a rollback" + ifChanged + "list one of its tags in converge.skip_tags, or set converge.run_once: true"
		}
		return h
	case scan.Sequential: // the plan gives a task with run_once to one wave
		return hazards{
			runOnce:  "runs in each wave that notifies it; make it a task if it must run only once",
			stops:    func(t *playbook.Task, _ playbook.Keywords) bool { return t.Handler },
			hostvars: true,
		}
	}
	return hazards{
		serial:   "serial keeps slices from running side by side; remove serial to spread the job over servers",
		runOnce:  "stops a slice if it would change something (with a plan, only as a handler); move it into a step without slices",
		hostvars: true,
	}
}

// prepareSplit starts the search for hazards, and covers the plays and the project's variables.
func (s *scanner) prepareSplit(ctx context.Context, scan jobs.Scan) {
	s.hazards = s.hazardsOf(scan)
	s.mentioned, s.unread = map[string]bool{}, map[string][]any{}
	s.others = hostReads{
		results: map[string]bool{}, declared: map[string]bool{}, delegated: map[string]bool{},
		hasFacts: !strings.HasSuffix(s.c.Config.String("CACHE_PLUGIN"), "memory"),
	}
	s.variables = &variableWalker{s.c, map[*value.Dict]bool{}, s.define}
	s.variables.project(ctx, scan.Inventories...)
	for _, p := range s.c.plays {
		s.splitPlay(p)
	}
}

// finishSplit reports the reads of other hosts, which can be judged only once all tasks are known.
func (s *scanner) finishSplit() {
	for _, r := range s.others.reads {
		if text := s.others.warning(r); text != "" && s.hazards.hostvars {
			s.add(&s.result.Split, text, r.pos)
		}
	}
}

// define searches the variables of a mapping that the job reads, and keeps the others until it
// does. Otherwise every job would be warned about the group_vars that only one of them uses.
func (s *scanner) define(d *value.Dict) {
	for key, v := range d.All() {
		name := value.Str(key)
		s.others.declared[name] = true
		if s.mentioned[name] || strings.HasPrefix(name, "ansible_") { // a connection reads those
			s.searchValue(v)
		} else {
			s.unread[name] = append(s.unread[name], v)
		}
	}
}

// mention searches the values of a variable that the job may read.
func (s *scanner) mention(name string) {
	values := s.unread[name]
	s.mentioned[name] = true
	delete(s.unread, name)
	for _, v := range values {
		s.searchValue(v)
	}
}

// runsOnce reports whether one host runs a task for all. Tasks do not inherit the keyword of a
// dynamic include, but only one host includes them.
func runsOnce(t *playbook.Task, kw playbook.Keywords) bool {
	isSet := func(kw playbook.Keywords) bool {
		v := kw.Value(playbook.RunOnce)
		once, _ := playbook.ToBool(v)
		return v != nil && (once || playbook.MaybeTemplate(v))
	}
	return isSet(kw) || slices.ContainsFunc(t.Includes(), func(outer *playbook.Task) bool {
		return outer.Include != playbook.NotInclude && isSet(outer.Keywords)
	})
}

// mayChange reports whether a run would guard a task with run_once, as task.onceGuard does.
func (s *scanner) mayChange(t *playbook.Task, kw playbook.Keywords) bool {
	if readOnly, _ := compile.ReadOnly(t); readOnly || kw.Value(playbook.CheckMode) == true {
		return false
	}
	declared := &plan.Item{Task: t, Module: t.Resolved, Args: t.Args}
	return !declared.DeclaredReader(compile.LacksCheckMode(s.c.names, t, kw))
}

// splitPlay reports a play that behaves differently if its hosts are divided among runs.
func (s *scanner) splitPlay(p *playbook.Play) {
	if p.Keywords.Has(playbook.Serial) && s.hazards.serial != "" {
		s.add(&s.result.Split, s.hazards.serial, p.Keywords.PosOf(playbook.Serial))
	}
}

// splitTask is splitPlay for a task, with its variables and templates.
func (s *scanner) splitTask(t *playbook.Task, kw playbook.Keywords) {
	if h := s.hazards; h.runOnce != "" && runsOnce(t, kw) && s.mayChange(t, kw) && (h.stops == nil || h.stops(t, kw)) {
		s.add(&s.result.Split, fmt.Sprintf("run_once on %q %s", cmp.Or(t.RawName(), t.ActionName()), h.runOnce), t.Pos)
	}
	s.others.noteTask(t, kw)
	s.dirs = []string{filepath.Dir(t.Pos.File)}
	if t.Role != nil {
		s.dirs = []string{t.Role.Path}
	}
	for _, p := range s.c.plays {
		s.dirs = append(s.dirs, p.Dir)
	}
	s.variables.task(t)
	s.searchValue(t.Args)
	for _, setting := range kw {
		if setting.Key != playbook.Name {
			s.searchValue(setting.Value)
		}
	}
	if !playbook.Is(t.ActionName(), "template") {
		return
	}
	if src := t.Args.Lookup("src"); !playbook.MaybeTemplate(src) {
		s.template(value.Str(src))
		return
	}
	_ = fs.WalkDir(os.DirFS(filepath.Join(s.dirs[0], "templates")), ".", func(name string, _ fs.DirEntry, _ error) error { // it may be any of them
		s.template(name)
		return nil
	})
}

// searchValue searches the templates and conditions in v.
func (s *scanner) searchValue(v any) {
	switch v := v.(type) {
	case *value.Template:
		s.search(v.Text, func(int) value.Pos { return v.Pos })
	case *value.List:
		for i := 0; v != nil && i < len(v.Items); i++ {
			s.searchValue(v.Items[i])
		}
	case *value.Dict:
		for _, item := range v.All() {
			s.searchValue(item)
		}
	}
}

// search looks for hostvars and the play's hosts in a text, and follows the variables and the
// template files that it names.
func (s *scanner) search(text string, place func(offset int) value.Pos) {
	s.others.search(text, place)
	for _, m := range playHostsUse.FindAllStringSubmatchIndex(text, -1) {
		if m[2] < 0 && s.hazards.playHosts != "" {
			s.add(&s.result.Split, s.hazards.playHosts, place(m[0]))
			break
		}
	}
	for _, name := range identifier.FindAllString(text, -1) {
		s.mention(name)
	}
	for _, m := range templateName.FindAllStringSubmatch(text, -1) {
		s.template(m[1])
	}
}

// template searches a template file, once.
func (s *scanner) template(name string) {
	for _, dir := range s.dirs {
		for _, path := range []string{filepath.Join(dir, "templates", name), filepath.Join(dir, name)} {
			if st, err := os.Stat(path); err != nil || !st.Mode().IsRegular() || st.Size() > maxTemplateSize {
				continue
			}
			if !s.c.twice(Fault{File: path}) {
				data, _ := os.ReadFile(path) // a run reports the error
				text := string(data)
				s.search(text, func(offset int) value.Pos {
					return value.Pos{File: path, Line: 1 + strings.Count(text[:offset], "\n"), Column: offset - strings.LastIndex(text[:offset], "\n")}
				})
			}
			return
		}
	}
}
