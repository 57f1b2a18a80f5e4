package check

import (
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"volant/controller/lang/playbook"
	"volant/internal/lazyregexp"
	"volant/internal/py/value"
)

const maxTemplateSize = 1 << 20

var (
	// hostvarsUse has a group that matches if a host reads only its own variables.
	hostvarsUse  = lazyregexp.New(`\bhostvars\b(\[\s*inventory_hostname\s*\])?`)
	playHostsUse = lazyregexp.New(`\b(ansible_play_(hosts(_all)?|batch)|play_hosts)\b`)
	templateName = lazyregexp.New(`(?:\b(?:include|import|extends|from)\s+|template['"]\s*,\s*)['"]([^'"]+)['"]`)
)

// hazardTexts say how a feature behaves in a run on a part of a job's hosts. One without a text is not reported.
type hazardTexts struct{ serial, runOnce, hostvars, playHosts string }

var (
	splitTexts = hazardTexts{
		serial:   "serial keeps the job in one slice",
		runOnce:  "run_once stops a slice if it would change something (with a plan, only in a handler); move it into a step without slices",
		hostvars: "hostvars lacks the facts and results of hosts in other waves or slices",
	}
	waveTexts = hazardTexts{
		runOnce:  "run_once makes changes only on the planned host, whose wave comes first; a handler runs once in each wave that notifies it",
		hostvars: splitTexts.hostvars,
	}
	convergeTexts = hazardTexts{
		serial:    "serial makes convergence runs wait for each other, and a percentage refers to the hosts of one run",
		runOnce:   "run_once stops a convergence run if the task would change something; list one of its tags in converge.skip_tags, or set converge.run_once: true",
		hostvars:  "hostvars lacks the facts and results of hosts outside a convergence run",
		playHosts: "the list of the play's hosts has only those of one convergence run; use groups instead",
	}
)

// splitPlay reports a play that behaves differently if its hosts are divided among runs.
func (s *scanner) splitPlay(p *playbook.Play) {
	if p.Keywords.Has(playbook.Serial) && s.texts.serial != "" {
		s.add(&s.result.Split, s.texts.serial, p.Keywords.PosOf(playbook.Serial))
	}
}

// splitTask is splitPlay for a task, with its variables and templates.
func (s *scanner) splitTask(t *playbook.Task, kw playbook.Keywords) {
	if v := kw.Value(playbook.RunOnce); v != nil && s.texts.runOnce != "" {
		if once, _ := playbook.ToBool(v); once || playbook.MaybeTemplate(v) {
			s.add(&s.result.Split, s.texts.runOnce, kw.PosOf(playbook.RunOnce))
		}
	}
	s.dirs = []string{filepath.Dir(t.Pos.File)}
	if t.Role != nil {
		s.dirs = []string{t.Role.Path}
	}
	for _, p := range s.c.plays {
		s.dirs = append(s.dirs, p.Dir)
	}
	s.variables.task(t)
	s.hostvars(t.Args)
	for _, setting := range kw {
		if setting.Key != playbook.Name {
			s.hostvars(setting.Value)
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

// hostvars reports the templates and conditions in v that read the variables of other hosts.
func (s *scanner) hostvars(v any) {
	switch v := v.(type) {
	case *value.Template:
		s.search(v.Text, func(int) value.Pos { return v.Pos })
	case *value.List:
		for i := 0; v != nil && i < len(v.Items); i++ {
			s.hostvars(v.Items[i])
		}
	case *value.Dict:
		for _, item := range v.All() {
			s.hostvars(item)
		}
	}
}

// search reports the first use of hostvars and of the play's hosts in a text, and follows the template files that it names.
func (s *scanner) search(text string, place func(offset int) value.Pos) {
	for _, m := range hostvarsUse.FindAllStringSubmatchIndex(text, -1) {
		if m[2] < 0 && s.texts.hostvars != "" {
			s.add(&s.result.Split, s.texts.hostvars, place(m[0]))
			break
		}
	}
	if m := playHostsUse.FindStringIndex(text); m != nil && s.texts.playHosts != "" {
		s.add(&s.result.Split, s.texts.playHosts, place(m[0]))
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
