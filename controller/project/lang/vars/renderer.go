package vars

import (
	"context"

	"volant/controller/project/lang/playbook"
	"volant/controller/project/lang/template"
	"volant/controller/project/usererr"
	"volant/internal/py/value"
)

// Renderer renders what must be known while plays are loaded.
type Renderer struct {
	ctx    context.Context //nolint:containedctx // lives as long as the run
	store  *Store
	engine *template.Engine
	sink   usererr.Sink // nil: the engine's
}

// Silent is a Renderer that says nothing, to look ahead with.
func (r *Renderer) Silent() playbook.Renderer {
	return &Renderer{ctx: r.ctx, store: r.store.Quiet(), engine: r.engine, sink: usererr.Discard}
}

var _ playbook.Renderer = (*Renderer)(nil)

// NewRenderer returns a Renderer whose renders end with ctx.
func NewRenderer(ctx context.Context, store *Store, engine *template.Engine) *Renderer {
	return &Renderer{ctx: ctx, store: store, engine: engine}
}

// Render implements playbook.Renderer.
func (r *Renderer) Render(p *playbook.Play, t *playbook.Task, extra *value.Dict, v any) (any, error) {
	s, err := r.scope(p, t, extra)
	if err != nil {
		return nil, err
	}
	out, _, err := s.Render(v)
	return out, err
}

// RenderName implements playbook.Renderer.
func (r *Renderer) RenderName(p *playbook.Play, t *playbook.Task, name any) error {
	s, err := r.scope(p, t, nil)
	if err != nil {
		return err
	}
	_, _, err = s.RenderReplacing(name)
	return err
}

func (r *Renderer) scope(p *playbook.Play, t *playbook.Task, extra *value.Dict) (*template.Scope, error) {
	var c *Context
	var err error
	search := []string{r.store.Basedir()}
	if p == nil {
		c, err = r.store.Host("", r.store.Basedir())
	} else {
		c, err = r.store.Play(p, "", nil).For(r.ctx, "", t, nil)
		search = []string{p.Dir}
	}
	if err != nil {
		return nil, err
	}
	if t != nil {
		search = t.SearchPathFrom(search[0])
	}
	for k, e := range extra.All() {
		c.Set(value.Str(k), e, false)
	}
	opt := r.store.ScopeOptions(c, search)
	if r.sink != nil {
		opt.Sink = r.sink
	}
	return r.engine.Scope(r.ctx, c, opt), nil
}
