package check

import (
	"context"
	"os"

	"volant/controller/engine/run"
	"volant/controller/inspect/check/findings"
	"volant/controller/project/lang/compile"
	"volant/controller/project/lang/playbook"
	"volant/internal/py/value"
	"volant/internal/suggest"
)

// book is a playbook that was loaded, or the play that was made for a role alone.
type book struct {
	plays     []*playbook.Play
	roleAlone bool
}

func (c *checker) newFinder() *findings.Finder {
	return findings.New(findings.Project{
		MetaActions: run.MetaActions(),
		Engine:      c.Engine, Names: c.names, Plugins: c.support,
		LoadVariables: func(path string) *value.Dict {
			data, _, _ := c.Files.LoadQuietly(path) // a run reports the error
			variables, _ := data.(*value.Dict)
			return variables
		},
		VariablesUsed: func(path string) { c.warnInvalidVariables(path, true) },
		TemplateUsed:  c.templateUsed,
	})
}

// templateUsed notes the names that a template file reads, or that it is encrypted.
func (c *checker) templateUsed(path string) {
	text, _ := os.ReadFile(path) // the finder counts a file that cannot be read
	c.vaults.note(path, text)
	c.spelling.text(string(text))
}

// variables checks a mapping that sets variables.
func (c *checker) variables(d *value.Dict) {
	c.warnInert(d)
	c.spelling.variables(d)
	c.finder.Variables(d)
}

// warnFindings warns about what the files alone show. It follows preflight.
func (c *checker) warnFindings(ctx context.Context) {
	c.findIn(ctx, c.plans)
	c.findIn(ctx, c.plansWithNever) // apart, because their handlers are missing in other runs
	found, unchecked := c.finder.Finish(ctx)
	c.report.Unchecked = unchecked
	for _, finding := range found {
		f := c.fault(finding.Text, finding.Pos)
		f.Suggestion = suggest.Line(finding.Meant)
		if !c.twice(f) {
			c.report.Warnings = append(c.report.Warnings, f)
		}
	}
}

func (c *checker) findIn(ctx context.Context, byPlay map[*playbook.Play]*compile.Plan) {
	for _, b := range c.books {
		var plans []*compile.Plan
		for _, p := range b.plays {
			if plan := byPlay[p]; plan != nil {
				plans = append(plans, plan)
			}
		}
		if b.roleAlone && len(plans) > 0 {
			c.finder.Role(ctx, plans[0])
		} else {
			c.finder.Playbook(ctx, plans)
		}
	}
}
