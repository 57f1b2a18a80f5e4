package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"volant/controller/lang/compile"
	"volant/controller/lang/playbook"
	"volant/controller/run"
	"volant/controller/server/jobs"
	"volant/controller/usererr"
	"volant/internal/py/value"
)

// scanMain scans a job for the server, which runs it as the project's user in the project's
// directory. Its arguments are a file with a jobs.Scan, and vault identities.
func scanMain(ctx context.Context, p *process, args []string) error {
	if len(args) == 0 {
		return &exit{code: run.CodeUsage, err: errors.New("scan is for volant serve; use volant serve check")}
	}
	var scan jobs.Scan
	text, err := os.ReadFile(args[0])
	if err == nil {
		err = json.Unmarshal(text, &scan)
	}
	if err != nil {
		return err
	}
	return json.NewEncoder(p.stdout).Encode(scanJob(ctx, *p, scan, vaultOptions{VaultID: args[1:]}))
}

// scanJob loads the playbooks of a job in p.dir, and finds the tasks that escape check mode.
func scanJob(ctx context.Context, p process, scan jobs.Scan, vault vaultOptions) *jobs.ScanResult {
	p.stdout = p.stderr // verbose messages must not mix with the result
	c := &checker{dir: p.dir, seen: map[string]bool{}, vaultHint: " The server uses the job's vault key; for volant serve check, set ANSIBLE_VAULT_PASSWORD_FILE."}
	s := &scanner{c: c}
	paths := make([]string, len(scan.Playbooks))
	for i, path := range scan.Playbooks {
		paths[i] = filepath.Join(p.dir, path)
	}
	opt := &checkOptions{vaultOptions: vault}
	vars, err := json.Marshal(scan.Vars)
	if len(scan.Vars) > 0 {
		opt.ExtraVars = []string{string(vars)}
	}
	if err == nil {
		c.project, err = configure(&p, 0)
	}
	if err == nil {
		err = c.prepare(ctx, opt, paths)
	}
	if err != nil {
		s.add(&s.result.Gaps, usererr.Brief(err), posOf(err))
		return &s.result
	}
	defer c.end()
	for _, path := range paths {
		c.load(path, false)
	}
	compile.Preflight(c.compile(compile.Options{
		Tags: run.TagList(c.Config.Strings("TAGS_RUN"), scan.Tags), SkipTags: run.TagList(c.Config.Strings("TAGS_SKIP"), scan.SkipTags),
	}), s)
	for _, f := range c.report.Problems {
		s.result.Gaps = append(s.result.Gaps, jobs.Remark{File: f.File, Line: f.Line, Column: f.Column, Text: f.Text})
	}
	return &s.result
}

// scanner is told each task of the playbooks. It accepts all plugins, so that none is loaded.
type scanner struct {
	c      *checker
	result jobs.ScanResult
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
	escapes, always := compile.EscapesCheckMode(t, kw)
	if !escapes {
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
	s.add(&s.result.Gaps, "The target of this dynamic include is known only during a run.", t.Pos)
}
