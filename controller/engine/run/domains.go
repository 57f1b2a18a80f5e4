package run

import (
	"context"
	"encoding/json"
	"fmt"
	"path/filepath"

	"volant/controller/change/plan"
	"volant/controller/project/inventory"
	"volant/controller/project/lang/vars"
	"volant/controller/project/usererr"
	"volant/internal/jobenv"
	"volant/internal/py/value"
)

// Domains returns the failure domains of each host that has any: the rendered value of the variable
// by or, if no host has it, the child groups of the group by. The inventory is gathered.
func (p *Project) Domains(ctx context.Context, basedir, by string) (map[string][]string, error) {
	options := p.StoreOptions(ctx, basedir, nil)
	options.Dirs = inventory.NewVarsDirs(p.InventoryOptions(ctx), inventory.AtAll)
	store := vars.New(options)

	domains := map[string][]string{}
	for _, h := range p.Inventory.Hosts() {
		c, err := store.Host(h.Name, basedir)
		if err != nil {
			return nil, err
		}
		v, _, ok := c.Lookup(by)
		if !ok {
			continue
		}
		if v, _, err = p.Engine.Scope(ctx, c, store.ScopeOptions(c, []string{basedir})).Render(v); err != nil {
			msg := fmt.Sprintf("Cannot render %s for the host %s.", by, h.Name)
			return nil, &usererr.Error{Kind: usererr.KindOf(err), Msg: msg, Cause: err}
		}
		if v != nil && value.Str(v) != "" {
			domains[h.Name] = []string{value.Str(v)}
		}
	}

	if parent := p.Inventory.Group(by); len(domains) == 0 && parent != nil {
		for _, child := range parent.Children {
			for _, h := range child.AllHosts() {
				domains[h.Name] = append(domains[h.Name], child.Name)
			}
		}
	}
	return domains, nil
}

// NoteTopology answers jobenv.Waves, if that is set, in the plan that c has begun.
func (r *Prepared) NoteTopology(ctx context.Context, c *plan.Collector) (err error) {
	p := r.project
	text, _ := p.Getenv(jobenv.Waves)
	if text == "" {
		return nil
	}
	var asked jobenv.WaveQuestions
	if err := json.Unmarshal([]byte(text), &asked); err != nil {
		return fmt.Errorf("reading %s: %w", jobenv.Waves, err)
	}

	var domains map[string][]string
	if asked.By != "" {
		if domains, err = p.Domains(ctx, filepath.Dir(p.Absolute(r.request.Playbooks[0])), asked.By); err != nil {
			return fmt.Errorf("finding the failure domains of %s: %w", asked.By, err)
		}
	}
	c.NoteTopology(asked.Patterns, domains)
	return nil
}
