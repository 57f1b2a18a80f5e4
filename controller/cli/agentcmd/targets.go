package agentcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"sort"

	"volant/controller/cli"
	"volant/controller/engine/run"
	"volant/controller/link/fleet"
	"volant/controller/link/reach"
	"volant/controller/project/inventory"
	"volant/controller/project/lang/template"
	"volant/controller/project/lang/vars"
)

// selection is the hosts that a command line selects.
type selection struct {
	hosts     []*inventory.Host
	login     *reach.Login
	variables func(host string) (*agentVars, error)
}

// selectHosts asks for passwords, loads the inventory and applies the pattern and the limit.
func selectHosts(ctx context.Context, p *cli.Session, opt *agentOptions) (*selection, error) {
	how := cli.Login(opt.ConnectOptions, opt.BecomeOptions)
	if err := p.AskPasswords(ctx, &how, opt.ConnectOptions, opt.BecomeOptions); err != nil {
		return nil, err
	}
	if err := p.LoadSecrets(ctx, opt.VaultOptions); err != nil {
		return nil, err
	}
	if err := p.Variables(opt.ExtraVars); err != nil {
		return nil, err
	}
	playbookDir := ""
	if opt.PlaybookDir != "" {
		playbookDir = p.Absolute(opt.PlaybookDir)
	}
	dir := cmp.Or(playbookDir, p.Dir)
	if err := p.Load(ctx, opt.Inventory, playbookDir, false); err != nil {
		return nil, err
	}
	p.Inventory.OnMismatch = func(pattern string) { opt.unmatched = append(opt.unmatched, pattern) }
	defer func() { p.Inventory.OnMismatch = nil }()
	if err := p.Limit(opt.Limit, opt.Pattern); err != nil {
		return nil, err
	}
	store := p.Store(ctx, filepath.Clean(dir), p.RunVars(&run.Request{Limit: opt.Limit}))
	hosts, err := p.Inventory.Select(opt.Pattern)
	if err != nil {
		return nil, err
	}
	variables := func(host string) (*agentVars, error) {
		v, err := store.Host(host, dir)
		if err != nil {
			return nil, err
		}
		return &agentVars{v, p.Engine.Scope(ctx, v, store.ScopeOptions(v, []string{dir}))}, nil
	}
	return &selection{hosts: hosts, login: p.Login(how), variables: variables}, nil
}

// agentTargets finds how to log in to the hosts, as a play on them would. agentless are the hosts
// that are configured to have no agent.
func agentTargets(ctx context.Context, p *cli.Session, opt *agentOptions) (targets []fleet.Target, agentless []agentState, err error) {
	selected, err := selectHosts(ctx, p, opt)
	if err != nil {
		return nil, nil, err
	}
	settings := &reach.Settings{Login: *selected.login, Config: p.Config, IgnoreNone: opt.Action == "uninstall" || opt.Action == "keys" || opt.onUndoStores()}
	despiteNone := &reach.Settings{Login: settings.Login, Config: p.Config, IgnoreNone: true}
	for _, h := range selected.hosts {
		variables, err := selected.variables(h.Name)
		if err != nil {
			return nil, nil, err
		}
		k := settings.Login.Keywords()
		t, err := settings.Host(h.Name, &k, variables).Target(ctx)
		if errors.As(err, new(*reach.NotBuiltIn)) {
			agentless = append(agentless, agentState{Host: h.Name, State: "agentless", Cause: "as configured"})
			if opt.Action == "status" { // an earlier run may have left an agent
				if t, err := despiteNone.Host(h.Name, &k, variables).Target(ctx); err == nil && !t.Local {
					t.Fleet.Fallback = fleet.NoFallback
					targets = append(targets, t.Fleet)
				}
			}
			continue
		}
		if opt.Action == "listen" && (err != nil || t.Local) { // it reports every host, and one does not stop the others
			s := agentState{Host: h.Name}
			if err != nil {
				s.Error = p.Masker.Mask(err.Error())
			}
			agentless = append(agentless, s)
			continue
		}
		if err != nil {
			return nil, nil, fmt.Errorf("%s: %w", h.Name, err)
		}
		if opt.Action == "upgrade" && t.InContainer { // no run would use it, and an image would have it
			agentless = append(agentless, agentState{Host: h.Name, State: "agentless", Cause: "a container gets an agent for each run"})
			continue
		}
		if opt.Action == disarm {
			root, err := settings.Host(h.Name, &k, variables).RootTarget(ctx)
			if err != nil {
				return nil, nil, fmt.Errorf("%s: %w", h.Name, err)
			}
			t.Fleet.Enrol.AsRoot = root.Become
		}
		k.Become = true
		if t.Fleet.Enrol.AsRoot == nil && (opt.Action == "upgrade" || opt.Action == "uninstall" || opt.onUndoStores()) {
			// A play has let root install the program; it is replaced and removed the same way.
			if root, err := settings.Host(h.Name, &k, variables).Target(ctx); err == nil {
				t.Fleet.Enrol.AsRoot, t.Fleet.Enrol.RootCopyOnly = root.Fleet.Enrol.AsRoot, true
				if b := root.Become; b != nil && root.Fleet.Enrol.AsRoot == nil && opt.Action != "upgrade" && b.Method == "sudo" {
					asRoot := *b // sudo asks for the same password whoever become_user is
					asRoot.User, t.Fleet.Enrol.AsRoot = "root", &asRoot
				}
			}
		}
		if !t.Local {
			targets = append(targets, t.Fleet)
		}
	}
	sort.Slice(targets, func(a, b int) bool { return targets[a].Name < targets[b].Name })
	return targets, agentless, nil
}

// agentVars are a host's variables outside any play.
type agentVars struct {
	*vars.Context
	scope *template.Scope
}

// Render implements reach.Variables.
func (v *agentVars) Render(_ context.Context, written any) (any, bool, error) {
	return v.scope.Render(written)
}
