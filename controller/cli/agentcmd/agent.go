package agentcmd

import (
	"cmp"
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"sort"
	"strings"
	"sync"
	"time"

	"volant/bootstrap"
	"volant/bootstrap/enrol"
	"volant/controller/cli"
	"volant/controller/doctor"
	"volant/controller/fleet"
	"volant/controller/inventory"
	"volant/controller/lang/template"
	"volant/controller/lang/vars"
	"volant/controller/reach"
	"volant/controller/run"
	"volant/internal/agenthome"
	"volant/internal/plural"
	"volant/internal/throttle"
	"volant/wire"
	"volant/wire/session"
)

// agentOptions are those of volant agent.
type agentOptions struct {
	cli.VerbosityOptions
	cli.InventoryOptions
	cli.VaultOptions   `group:"Vault options"`
	cli.ConnectOptions `group:"Connection options"`
	cli.BecomeOptions  `group:"Privilege escalation options"`

	ExtraVars   []string `short:"e" sep:"none" help:"Set variables as key=value, YAML, JSON or @FILE. Can be repeated."`
	Forks       int      `short:"f" default:"16" help:"Number of hosts to process in parallel."`
	JSON        bool     `help:"Print JSON."`
	Revoke      string   `placeholder:"KEY" help:"Revoke the controller with this fingerprint or name, or all."`
	Rotate      bool     `help:"Generate a new controller key and replace the old one on every host."`
	Scope       string   `help:"The scope under which the runs of a job register what agents watch. Required."`
	Rollout     string   `placeholder:"ID" help:"The rollout that has ended. Required."`
	Run         string   `placeholder:"ID" help:"The whole ID of the armed run. Required."`
	PlaybookDir string   `help:"Use this directory as the playbook directory, for its group_vars, host_vars and inventory plugins."`
	Action      string   `arg:"" optional:""`
	Pattern     string   `arg:"" optional:""`
	More        []string `arg:"" optional:""` // further hosts of admit and configure

	enrolOptions

	unmatched []string // the parts of Pattern and Limit that match nothing
}

// agentState is the known state of a host's agent.
type agentState struct {
	Host        string       `json:"host"`
	State       string       `json:"state"` // running, stopped, absent, agentless, removed, disarmed, unreachable, failed
	Error       string       `json:"error,omitempty"`
	Cause       string       `json:"cause,omitempty"` // why runs cannot use a resident agent
	Version     string       `json:"version,omitempty"`
	Was         string       `json:"was,omitempty"`   // release before an upgrade
	Older       bool         `json:"older,omitempty"` // than the agent of this volant
	PID         int          `json:"pid,omitempty"`
	Listen      string       `json:"listen,omitempty"`
	Port        int          `json:"port,omitempty"`
	Unit        string       `json:"unit,omitempty"`
	Home        string       `json:"home,omitempty"`
	Key         string       `json:"key,omitempty"`
	Since       *time.Time   `json:"since,omitempty"`
	Controllers []controller `json:"controllers,omitempty"`

	Undo *agenthome.UndoStore `json:"undo,omitempty"` // the sum of the host's stores, after drop-undo
}

// controller is a key that an agent serves.
type controller struct {
	Key     string    `json:"key"` // fingerprint
	Name    string    `json:"name"`
	Expires time.Time `json:"expires"`
}

func agentMain(ctx context.Context, p *cli.Process, args []string) error {
	var opt agentOptions
	if err := cli.Parse(p, &opt, "Manage the agents of an inventory.", args); err != nil {
		return err
	}
	var err error
	opt.Action, _, err = p.SelectAction(p.Arguments)
	if err != nil {
		return err
	}
	if opt.Action == "listen" && opt.Scope == "" {
		return cli.UsageError("volant agent listen requires --scope")
	}
	if opt.Action == disarm && opt.Run == "" {
		return cli.UsageError("volant agent disarm requires --run with the ID of the armed run")
	}
	if err := cmp.Or(refuseEmptyLinkOptions(&opt, args), checkEnrolOptions(&opt), checkRemovalOptions(&opt, args, p.Arguments)); err != nil {
		return err
	}
	if opt.Action == "listen" {
		return listenMain(ctx, p, &opt)
	}
	j, err := cli.Configure(p, opt.Verbose)
	if err != nil {
		return err
	}
	j.Printable(opt.JSON)
	if opt.Action == "enroll" || opt.Action == "admit" || opt.Action == "configure" {
		return onServer(ctx, j, &opt)
	}
	if opt.Action == "doctor" {
		return doctorMain(ctx, j, &opt)
	}
	everywhere := opt.Pattern == ""
	opt.Pattern = cmp.Or(opt.Pattern, "all")
	targets, agentless, err := agentTargets(ctx, j, &opt)
	if err != nil {
		return err
	}
	hasEmptyLimit := opt.Limit != "" && j.Inventory.EmptyLimit()
	if hasEmptyLimit && opt.removes() {
		return errors.New("the limit is empty, so nothing was changed; omit it to select all hosts")
	}
	if opt.ListHosts && opt.Action != "status" {
		return listHosts(j, targets, opt.JSON)
	}
	if opt.Action == dropUndo && len(targets)+len(agentless) == 0 {
		return errors.New("the host pattern and the limit select no host with an agent, so nothing was dropped")
	}
	if opt.Action == disarm && len(targets) == 0 {
		return errors.New("the host pattern and the limit select no host with an agent, so none was disarmed")
	}
	if opt.revokesAccess() && len(targets)+len(agentless) == 0 {
		return errors.New("the inventory, the host pattern and the limit select no remote host, so nothing was removed")
	}
	if opt.Action == "uninstall" && everywhere {
		if yes, err := sure(ctx, j, "Remove the agents of the whole inventory ("+plural.Count(len(targets), "host")+")?"); !yes {
			return err
		}
	}
	key, err := j.Identity()
	if err != nil {
		return err
	}
	limit, err := run.TransferLimit(j.Config)
	if err != nil {
		return err
	}
	w := agentWork{j: j, opt: &opt, key: key}
	w.upgrades.StateDir, w.upgrades.Release, w.upgrades.Retry = j.StateDir(), j.Release, true
	if opt.Rotate {
		if w.retired, err = retireKey(j.StateDir(), key); err != nil {
			return err
		}
		if _, w.next, err = ed25519.GenerateKey(rand.Reader); err != nil {
			return err
		}
	}
	states := withAgentless(w.all(throttle.With(ctx, limit), targets), agentless)
	sort.Slice(states, func(a, b int) bool { return states[a].Host < states[b].Host })
	if w.next != nil {
		if err := j.ReplaceIdentity(w.next); err != nil {
			return err
		}
	}
	defer w.finishUpgrades() // its warning follows the hosts
	return cmp.Or(w.show(states), opt.checkMissedHosts(j.Inventory.Unread))
}

func listHosts(j *cli.Session, targets []fleet.Target, asJSON bool) error {
	names := []string{} // an empty list in JSON
	for _, t := range targets {
		names = append(names, t.Name)
	}
	if asJSON {
		return j.PrintJSON(names)
	}
	for _, name := range names {
		fmt.Fprintln(j.Stdout, name)
	}
	return nil
}

// withAgentless adds the hosts that are configured to have no agent, unless one was found there.
func withAgentless(states, agentless []agentState) []agentState {
	for _, a := range agentless {
		switch i := slices.IndexFunc(states, func(s agentState) bool { return s.Host == a.Host }); {
		case i < 0:
			states = append(states, a)
		case states[i].State == "unreachable":
			a.Cause += "; not checked for an agent: " + states[i].Error
			states[i] = a
		case states[i].State == "absent" || states[i].State == "agentless":
			states[i] = a
		case states[i].Error == "":
			states[i].Cause = "(not used: agent is set to none)"
		}
	}
	return states
}

// sure asks for confirmation if there is a terminal. Otherwise the answer is yes.
func sure(ctx context.Context, p *cli.Session, question string) (bool, error) {
	if p.Prompt == nil || !p.Color { // nobody would see the question
		return true, nil
	}
	return p.Prompt.Confirm(ctx, question)
}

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

// agentWork manages the agents of many hosts.
type agentWork struct {
	j       *cli.Session
	opt     *agentOptions
	key     ed25519.PrivateKey
	next    ed25519.PrivateKey // to replace key; nil: it stays
	retired []string           // the fingerprints that a rotation revokes
	shared  bootstrap.Shared

	upgrades fleet.Upgrades
}

func (w *agentWork) all(ctx context.Context, targets []fleet.Target) []agentState {
	states := make([]agentState, len(targets))
	tokens := make(chan struct{}, max(1, w.opt.Forks))
	var wg sync.WaitGroup
	for i, t := range targets {
		tokens <- struct{}{}
		wg.Go(func() { // ends with the host, which its timeouts bound
			defer func() { <-tokens }()
			states[i] = agentState{Host: t.Name}
			if err := w.one(ctx, t, &states[i]); err != nil {
				states[i].Error = err.Error()
				if states[i].State == "" {
					states[i].State = "failed"
				}
			}
		})
	}
	wg.Wait()
	return states
}

func (w *agentWork) one(ctx context.Context, t fleet.Target, s *agentState) error {
	if t.Relay != nil {
		return w.calling(ctx, t, s)
	}
	t.SSH.Shared = &w.shared
	t.SSH.Unshared = t.SSH.Unshared || w.opt.Action == disarm // an open connection proves no access
	c, err := bootstrap.Dial(ctx, t.SSH)
	if err != nil {
		s.State = "unreachable"
		return err
	}
	defer c.Close() //nolint:errcheck // the result is already known
	err = w.look(ctx, c, s)
	if mends := w.opt.Action == "upgrade" || w.opt.Action == "uninstall"; err != nil && (!mends || !errors.Is(err, bootstrap.ErrBlocked)) {
		return err
	}
	switch w.opt.Action {
	case "upgrade":
		return w.upgrade(ctx, c, t, s)
	case "uninstall":
		return w.uninstall(ctx, c, t, s)
	case "keys":
		return w.keys(ctx, c, t, s)
	case disarm:
		return w.disarm(t, s, func(r *wire.LockoutRequest) (*wire.LockoutReply, error) {
			return fleet.CallLockout(ctx, c.Run, s.Home, "", r)
		})
	case dropUndo, releaseUndo:
		return w.undoOverSSH(ctx, c, t, s)
	}
	if s.State == "running" && doctor.AgentHangs(ctx, c, s.Home) {
		s.Cause = "(not responding)"
	}
	if chosen := fleet.ChoiceOf(ctx, w.j.StateDir(), w.j.Release, t); chosen != nil && t.Fallback != fleet.NoFallback {
		s.noteFallback(chosen.Cause, chosen.To == fleet.ToAgentless)
	}
	return nil
}

// noteFallback adds why runs use no resident agent. One that is running is still reported, because
// it keeps serving its controllers.
func (s *agentState) noteFallback(cause string, agentless bool) {
	s.Cause = cause
	switch {
	case agentless && s.State == "running":
		s.Cause = "(not used) " + cause
	case agentless:
		s.State = "agentless"
	}
}

// look fills in the status that the agent reports.
func (w *agentWork) look(ctx context.Context, c *bootstrap.Client, s *agentState) error {
	out, err := c.Agent(ctx, "status", "--json")
	if errors.Is(err, bootstrap.ErrNoAgent) {
		s.State = "absent"
		return nil
	}
	if err != nil {
		return err
	}
	if crashed := out.Code != 0 && len(out.Stdout)+len(out.Stderr) == 0; crashed {
		return fmt.Errorf("%w, and may be damaged; run `volant agent upgrade` to replace it", bootstrap.ErrBlocked)
	}
	var said struct {
		Home    string
		Serving *struct {
			PID           int
			Version, Unit string
			Listen        string
			Port          int
			Agent         []byte
			Since         time.Time
		}
		Controllers []struct {
			Key     []byte
			Name    string
			Expires time.Time
		}
	}
	if err := json.Unmarshal(out.Stdout, &said); err != nil {
		return fmt.Errorf("parsing the agent's status: %w", err)
	}
	*s = agentState{Host: s.Host, State: "stopped", Home: said.Home}
	if a := said.Serving; a != nil {
		s.State, s.PID, s.Version, s.Unit, s.Listen, s.Port, s.Since = "running", a.PID, a.Version, a.Unit, a.Listen, a.Port, &a.Since
		s.Key, s.Older = session.Fingerprint(a.Agent), wire.OlderRelease(a.Version, wire.Release())
	}
	for _, k := range said.Controllers {
		s.Controllers = append(s.Controllers, controller{Key: session.Fingerprint(k.Key), Name: k.Name, Expires: k.Expires})
	}
	return nil
}

func (w *agentWork) enrolment(t fleet.Target, key ed25519.PrivateKey) enrol.Request {
	e := t.Enrol
	e.Controller, e.Name, e.Protocol = key.Public().(ed25519.PublicKey), run.ControllerName(), wire.Version
	return e
}

func (w *agentWork) uninstall(ctx context.Context, c *bootstrap.Client, t fleet.Target, s *agentState) error {
	ranProgram := s.State == "running" || s.State == "stopped"
	if s.State != "absent" {
		was := s.Version
		err := c.Uninstall(ctx, t.Enrol.AsRoot)
		if err == nil && errors.Is(w.look(ctx, c, s), bootstrap.ErrBlocked) { // an earlier home
			err = c.Uninstall(ctx, nil)
		}
		if err != nil { // it may be gone all the same, but for what another user keeps
			if lerr := w.look(ctx, c, s); lerr != nil || s.State != "absent" {
				return err
			}
			s.Error = err.Error()
		}
		*s = agentState{Host: s.Host, State: "removed", Was: was, Error: s.Error}
	}
	var err error
	if b := t.Enrol.AsRoot; !ranProgram && b != nil && (b.Password != "" || w.opt.Become) {
		err = c.RemoveRootCache(ctx, t.Enrol)
	}
	return errors.Join(err, c.RemoveRootCopy(ctx, t.Enrol), fleet.RemovePin(ctx, w.j.StateDir(), t))
}

func (w *agentWork) keys(ctx context.Context, c *bootstrap.Client, t fleet.Target, s *agentState) error {
	if s.State == "absent" {
		return nil
	}
	if w.opt.Revoke != "" {
		if err := w.tell(ctx, c, "keys", "--revoke", w.opt.Revoke); err != nil {
			return err
		}
		if err := w.look(ctx, c, s); err != nil {
			return err
		}
	}
	if w.next != nil {
		e := w.enrolment(t, w.next)
		e.Keep = true
		if _, err := c.EnsureAgent(ctx, w.j.Agents, e); err != nil {
			return err
		}
		for _, k := range s.Controllers {
			if !slices.Contains(w.retired, k.Key) {
				continue
			}
			if err := w.tell(ctx, c, "keys", "--revoke", k.Key); err != nil {
				return err
			}
		}
	}
	if w.next == nil {
		return nil
	}
	return w.look(ctx, c, s)
}

// tell runs a command of the agent program that prints no output.
func (w *agentWork) tell(ctx context.Context, c *bootstrap.Client, args ...string) error {
	out, err := c.Agent(ctx, args...)
	if err == nil && out.Code != 0 {
		err = errors.New(strings.TrimSpace(string(out.Stderr)))
	}
	return err
}

// show prints the states; the error is the exit code: 4 when a host was
// unreachable, 2 when something else went wrong.
func (w *agentWork) show(states []agentState) error {
	code := 0
	for _, s := range states {
		switch {
		case s.State == "unreachable":
			code = run.CodeParser
		case s.Error != "" && code == 0:
			code = run.CodeUsage
		}
	}
	if w.opt.JSON {
		if err := w.j.PrintJSON(states); err != nil {
			return err
		}
	} else {
		for _, s := range states {
			s.print(w.j.Stdout, w.opt.Action == "keys")
		}
	}
	if code != 0 {
		return &cli.Exit{Code: code}
	}
	return nil
}

func (s *agentState) print(out io.Writer, keys bool) {
	line := fmt.Sprintf("%-20s %-11s", s.Host, s.State)
	if s.Undo != nil {
		line = fmt.Sprintf("%-20s %s", s.Host, s.Undo.Summary())
		if s.Error != "" {
			line += ";"
		}
	} else if s.State == "running" {
		way := fmt.Sprintf("UDP %s:%d", s.Listen, s.Port)
		switch {
		case s.Listen == throughServer:
			way = "through the server"
		case s.Port == 0:
			way = "through SSH only"
		}
		line += fmt.Sprintf(" %s, %s, pid %d", s.Version, way, s.PID)
		if s.Since != nil {
			line += " since " + s.Since.Format(time.RFC3339)
		}
		if s.Unit != "" {
			line += ", " + s.Unit + " unit"
		}
	}
	if s.Older {
		line += ", older than the controller's " + wire.Release()
	}
	if s.Was != "" && s.Was != s.Version {
		line += " (was " + s.Was + ")"
	}
	if why := cmp.Or(s.Error, s.Cause); why != "" {
		line += " " + strings.ReplaceAll(why, "\n", " ")
	}
	fmt.Fprintln(out, strings.TrimRight(line, " "))
	if keys {
		for _, k := range s.Controllers {
			fmt.Fprintf(out, "    %s %s, until %s\n", k.Key, k.Name, k.Expires.Format(time.RFC3339))
		}
	}
}
