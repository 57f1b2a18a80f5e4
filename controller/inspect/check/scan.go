package check

import (
	"context"
	"encoding/json"
	"fmt"
	"path/filepath"
	"slices"

	"volant/controller/change/plan"
	"volant/controller/engine/run"
	"volant/controller/project/lang/compile"
	"volant/controller/project/lang/playbook"
	"volant/controller/project/usererr"
	"volant/controller/server/setup/jobs"
	"volant/internal/py/value"
)

// These stand for the remarks that only the content of a vault shows.
const (
	hiddenTasks = "tasks that depend on the content of a vault, and are not shown"
	hiddenGaps  = "A part that depends on the content of a vault could not be searched."
	hiddenSplit = "a file in a vault has run_once, serial or hostvars that this job's runs may not support; check a decrypted copy to see where"
)

// Scan loads the playbooks of a job in dir, and finds the tasks that must stay in check mode.
// open returns the project with its vault secrets. Errors are reported as gaps.
//
// No remark has content of a vault: as in Project, they come from a second scan that sees none.
func Scan(ctx context.Context, dir string, scan jobs.Scan, open func() (*run.Project, error)) *jobs.ScanResult {
	p, err := open()
	if err != nil {
		return &jobs.ScanResult{Gaps: []jobs.Remark{{Text: usererr.Brief(err)}}}
	}
	if len(p.Vault.Secrets()) == 0 {
		return scanOnce(ctx, dir, scan, p)
	}
	closeVaults := silence(p)
	full := scanOnce(ctx, dir, scan, p)
	closeVaults()
	public := scanOnce(ctx, dir, scan, p)
	return &jobs.ScanResult{
		Tasks: publicRemarks(full.Tasks, public.Tasks, hiddenTasks),
		Gaps:  publicRemarks(full.Gaps, public.Gaps, hiddenGaps),
		Split: publicRemarks(full.Split, public.Split, hiddenSplit),
	}
}

// publicRemarks returns the remarks of full that public has too. The others lose their position,
// and get the text hidden.
func publicRemarks(full, public []jobs.Remark, hidden string) []jobs.Remark {
	var remarks []jobs.Remark
	for _, r := range full {
		if !slices.Contains(public, r) {
			r = jobs.Remark{Text: hidden, Dynamic: r.Dynamic}
		}
		if !slices.Contains(remarks, r) {
			remarks = append(remarks, r)
		}
	}
	return remarks
}

// scanOnce scans a project with whatever its files and its engine can decrypt.
func scanOnce(ctx context.Context, dir string, scan jobs.Scan, p *run.Project) *jobs.ScanResult {
	c := &checker{Project: p, dir: dir, seen: map[string]bool{}, hasAllVariables: !scan.LacksVariables, vaultHint: " The server uses the job's vault key; for volant serve check, set ANSIBLE_VAULT_PASSWORD_FILE."}
	s := &scanner{c: c, strict: scan.Strict}
	paths := make([]string, len(scan.Playbooks))
	for i, path := range scan.Playbooks {
		paths[i] = filepath.Join(dir, path)
	}
	in := Input{Paths: paths}
	vars, err := json.Marshal(scan.Vars)
	if len(scan.Vars) > 0 {
		in.ExtraVars = []string{string(vars)}
	}
	if err == nil {
		err = c.prepare(ctx, in)
	}
	if err != nil {
		s.add(&s.result.Gaps, usererr.Brief(err), posOf(err))
		return &s.result
	}
	defer c.end()
	if scan.Split { // a role that only the server has installed must not hide the project's own tasks
		c.loader.MissingRole = func(name string, pos value.Pos) {
			s.add(&s.result.Gaps, "The role "+name+" is not installed here. Install the project's requirements, or correct the name.", pos)
		}
	}
	for _, path := range paths {
		c.load(path, false)
	}
	if scan.Split {
		s.prepareSplit(ctx, scan)
	}
	compile.Preflight(c.compile(compile.Options{
		Tags: run.TagList(c.Config.Strings("TAGS_RUN"), scan.Tags), SkipTags: run.TagList(c.Config.Strings("TAGS_SKIP"), scan.SkipTags),
	}), s)
	s.finishSplit()
	for _, f := range c.report.Problems {
		s.result.Gaps = append(s.result.Gaps, jobs.Remark{File: f.File, Line: f.Line, Column: f.Column, Text: f.Text, Invalid: true})
	}
	return &s.result
}

// scanner is called for each task of the playbooks. It accepts all plugins, so that none is loaded.
type scanner struct {
	c      *checker
	result jobs.ScanResult
	strict bool

	hazards   hazards
	others    hostReads
	variables *variableWalker  // nil unless the job is split
	mentioned map[string]bool  // the words of the templates that were searched
	unread    map[string][]any // the values of the other variables
	dirs      []string         // where the templates of the current task may be
}

var _ compile.Watcher = (*scanner)(nil)

func (s *scanner) add(list *[]jobs.Remark, text string, pos value.Pos) {
	if f := s.c.fault(text, pos); !s.c.twice(f) {
		*list = append(*list, jobs.Remark{File: f.File, Line: f.Line, Column: f.Column, Text: f.Text})
	}
}

// Action implements compile.Support.
func (*scanner) Action(string, []string) string { return "" }

// Plugin implements compile.Support.
func (*scanner) Plugin(string, string, []string) (string, bool) { return "", true }

// Step implements compile.Watcher.
func (s *scanner) Step(t *playbook.Task, kw playbook.Keywords) {
	if s.variables != nil {
		s.splitTask(t, kw)
	}
	escapes, always := compile.EscapesCheckMode(t, kw)
	if !escapes || (!s.strict && plan.RunsInCheck(t, kw, t.Args, nil, s.c.names)) {
		return
	}
	text := t.ActionName()
	if name := t.RawName(); name != "" {
		text = fmt.Sprintf("%s (%s)", name, text)
	}
	if !always {
		text += ", if its templated check_mode is false"
	}
	s.add(&s.result.Tasks, text, t.Pos)
}

// Unloadable implements compile.Watcher.
func (s *scanner) Unloadable(t *playbook.Task, err error) {
	s.add(&s.result.Gaps, usererr.Brief(err), t.Pos)
}

// Unfollowed implements compile.Watcher.
func (s *scanner) Unfollowed(t *playbook.Task) {
	known := len(s.result.Gaps)
	s.add(&s.result.Gaps, "The target of this dynamic include is known only during a run.", t.Pos)
	if len(s.result.Gaps) > known {
		s.result.Gaps[known].Dynamic = true
	}
}
