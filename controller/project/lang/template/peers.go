package template

import (
	"slices"
	"sync"
	"sync/atomic"

	"volant/controller/project/lang/jinja"
	"volant/internal/py/value"
	"volant/internal/stopwatch"
)

// A template that lists its host's peers differs for each host, but the peers' variables do not.
// Those that need no rendering are looked up once, and are read without a scope for the peer.

const (
	// fewPeers is how many hosts a scope reads before it uses the peerTable.
	fewPeers = 4
	// maxPeerVariables bounds the variables that the table has of each host.
	maxPeerVariables = 8
)

// peerTable has what was read through hostvars in one version of the inventory and the facts.
type peerTable struct {
	fleet   any // Fleet.Identity
	version uint64

	mu    sync.RWMutex
	hosts map[string]*peerRow
}

// peerRow has the variables of one host.
type peerRow struct {
	host      string
	variables atomic.Pointer[[]peerVariable] // the slice is never changed
}

type peerVariable struct {
	variableRead
	version uint64
	literal bool
}

// usesPeerTable is false for a scope with watchers, which the table does not notify.
func usesPeerTable(s *Scope) bool {
	return s.opt.Fleet != nil && s.opt.Relevance == nil && (sharer{s}).enabled()
}

// sharedPeer returns the entry of hostvars for a host, or nil if that needs a scope.
func sharedPeer(s *Scope, host string) *peer {
	few := fewPeers
	if s.state.stopwatch != nil {
		few = stopwatch.ManyHosts // which Scope.other reports
	}
	if len(s.state.others) < few || !usesPeerTable(s) {
		return nil
	}
	row := currentPeers(s).row(s.opt.Fleet, host)
	if row == nil {
		return nil
	}
	s.opt.Fleet.NoteHost(host)
	return &peer{reader: s, row: row}
}

// currentPeers returns the table for the present version of the scope's fleet.
func currentPeers(s *Scope) *peerTable {
	version := s.opt.Fleet.Version("")
	if table := s.state.peers; table != nil && table.version == version {
		return table
	}
	fleet := s.opt.Fleet.Identity()
	table := s.e.peers.Load()
	if table == nil || table.fleet != fleet || table.version != version {
		table = &peerTable{fleet: fleet, version: version, hosts: map[string]*peerRow{}}
		s.e.peers.Store(table)
	}
	s.state.peers = table
	return table
}

// row returns nil for a host that is not in the inventory, or whose variables cannot be loaded.
func (t *peerTable) row(fleet Fleet, host string) *peerRow {
	t.mu.RLock()
	row := t.hosts[host]
	t.mu.RUnlock()
	if row != nil || fleet.Implicit(host) {
		return row
	}
	if vars, err := fleet.HostVars(host); err != nil || vars == nil {
		return nil
	}
	row = &peerRow{host: host}
	row.variables.Store(new([]peerVariable))
	t.mu.Lock()
	defer t.mu.Unlock()
	t.hosts[host] = row
	return row
}

// variable returns nil if the row cannot keep the variable.
func (r *peerRow) variable(fleet Fleet, name string) *peerVariable {
	version := fleet.Version(name)
	variables := *r.variables.Load()
	place := 0
	for place < len(variables) && variables[place].name != name {
		place++
	}
	if place < len(variables) && variables[place].version == version {
		return &variables[place]
	}

	ownRules := name == "groups" || name == "hostvars" || name == "vars" || listsPlayHosts(name) // see Scope.resolve
	if ownRules || place == maxPeerVariables {
		return nil
	}
	vars, err := fleet.HostVars(r.host)
	if err != nil || vars == nil {
		return nil
	}
	read := readVariable(vars, name)
	_, isFacts := read.value.(*Facts)
	updated := make([]peerVariable, max(len(variables), place+1))
	copy(updated, variables)
	updated[place] = peerVariable{variableRead: read, version: version, literal: isFacts || isLiteral(read.value, 0)}
	r.variables.Store(&updated)
	return &updated[place]
}

// isLiteral reports whether reading v, or any part of it, renders and decrypts nothing.
func isLiteral(v any, depth int) bool {
	if depth > value.MaxDepth {
		return false
	}
	switch v := v.(type) {
	case *value.Template:
		return v.Deprecated == nil && !possiblyTemplate(v.Text)
	case *value.List:
		return !slices.ContainsFunc(v.Items, func(item any) bool { return !isLiteral(item, depth+1) })
	case *value.Dict:
		for i := range v.Len() {
			if _, entry := v.At(i); !isLiteral(entry, depth+1) {
				return false
			}
		}
		return true
	}
	return IsScalar(v)
}

// peer is an entry of hostvars. It leaves all but literal variables to allVars.
type peer struct {
	reader *Scope
	row    *peerRow
}

var (
	_ jinja.Mapping   = (*peer)(nil)
	_ jinja.Container = (*peer)(nil)
)

// TypeName implements jinja.Object.
func (p *peer) TypeName() string { return "HostVarsVars" }

// Item implements jinja.Indexer.
func (p *peer) Item(c *jinja.Context, key any) (any, bool, error) {
	s := p.reader
	if name, isText := value.Text(key); isText && usesPeerTable(s) {
		if variable := p.row.variable(s.opt.Fleet, name); variable != nil && variable.literal {
			return private(c, p.use(&variable.variableRead)), variable.defined, nil
		}
	}
	all, err := p.withScope()
	if err != nil {
		return nil, false, err
	}
	return all.Item(c, key)
}

// use returns the value of a literal variable, with the effects that reading it has on the reader.
func (p *peer) use(read *variableRead) any {
	s := p.reader
	s.opt.Fleet.NoteVariable(p.row.host, read.name, read.defined)
	if facts, ok := read.value.(*Facts); ok {
		return &factVars{s: s, f: facts}
	}
	s.opt.Secrets.Variable(read.name, read.value, read.marked)
	if read.marked {
		s.readHosts(read.name)
	}
	if read.injected && injectedFactWarns(s, read.value) {
		deprecateInjectedFacts(s)
	}
	return read.value
}

func (p *peer) withScope() (*allVars, error) {
	sub, err := p.reader.other(p.row.host)
	if err != nil {
		return nil, err
	}
	if sub == nil { // the inventory has lost the host
		return nil, unknownHost(p.row.host)
	}
	return &allVars{s: sub, reader: p.reader, kind: p.TypeName()}, nil
}

// Keys implements jinja.Mapping.
func (p *peer) Keys(c *jinja.Context) ([]any, error) {
	all, err := p.withScope()
	if err != nil {
		return nil, err
	}
	return all.Keys(c)
}

// Contains implements jinja.Container.
func (p *peer) Contains(c *jinja.Context, key any) (bool, error) {
	all, err := p.withScope()
	if err != nil {
		return false, err
	}
	return all.Contains(c, key)
}

// Len implements jinja.Sized.
func (p *peer) Len() int {
	all, err := p.withScope()
	if err != nil {
		return 0
	}
	return all.Len()
}
