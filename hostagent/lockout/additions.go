package lockout

import (
	"cmp"
	"context"
	"maps"
	"os"
	"reflect"
	"slices"
	"strings"
	"time"

	"volant/hostagent/lockout/gate"
	"volant/internal/filelock"
)

const (
	sampleEvery  = 5 * time.Second
	sampleWithin = 5 * time.Second
	sampleShare  = 20            // regular samples take at most one part in this many of the time
	markWithin   = 2 * pollEvery // a sub-task has marked a change of live state by then
)

// sampler finds what others add to one class of live state while the host is armed. A sub-task
// keeps writing the mark of a class that changed while it ran, so a difference between two samples
// with the same mark is not the run's.
type sampler struct {
	class string // gate.Firewall or gate.Network

	last     *live
	lastMark time.Time // before last was read
	seenMark time.Time // at the last poll
	due      time.Duration
}

func (s *sampler) mark(g *guard) time.Time {
	st, err := os.Lstat(g.file(s.class))
	if err != nil {
		return time.Time{}
	}
	return st.ModTime()
}

// poll takes a sample regularly, when the run has ended a change, and before each stage.
func (s *sampler) poll(ctx context.Context, g *guard) {
	mark := s.mark(g)
	settled := mark.Equal(s.seenMark)
	s.seenMark = mark

	_, begin := g.clock.uptime()
	due := settled && (begin >= s.due || !mark.Equal(s.lastMark))
	if !g.stage().counts() {
		due = s.last != nil && mark.Equal(s.lastMark)
	}
	if !due {
		return
	}

	now := s.read(ctx, g)
	_, end := g.clock.uptime()
	s.due = end + max(sampleEvery, (end-begin)*sampleShare)

	differs := now != nil && s.last != nil && !now.equal(s.last)
	if differs && mark.Equal(s.lastMark) && g.clock.sleep(ctx, markWithin) == nil && s.mark(g).Equal(mark) {
		g.keepAdditions(s.last, now)
	}
	s.last = now
	s.lastMark = mark
}

// read returns the sampler's class of live state, or nil.
func (s *sampler) read(ctx context.Context, g *guard) *live {
	ctx, cancel := context.WithTimeout(ctx, sampleWithin)
	defer cancel()

	now := new(live)
	if s.class == gate.Network {
		now.Network, _ = g.readNetwork(ctx) // nil is unknown
	} else {
		now.Tables = g.readFirewall(ctx)
	}

	switch table := now.Tables["nft"][firewalldTable]; {
	case table == "":
	case s.last != nil && s.last.Tables["nft"][firewalldTable] == table: // firewall-cmd is slow
		now.Zones = s.last.Zones
	default:
		now.Zones, _ = g.readZones(ctx) // nil is unknown
	}

	if ctx.Err() != nil {
		return nil
	}
	return now
}

func (l *live) equal(other *live) bool {
	return slices.Equal(l.Network, other.Network) && reflect.DeepEqual(l.Tables, other.Tables)
}

// wantedLive returns the live state that a revert restores: that at arming, with what others added.
func (g *guard) wantedLive() (*live, error) {
	armed := &live{host: g.host}
	if err := readJSON(g.file(liveFile), armed); err != nil {
		return armed, err
	}

	wanted := &live{host: g.host, armed: armed}
	if readJSON(g.file(wantedFile), wanted) == nil {
		return wanted, nil
	}
	return wanted, readJSON(g.file(liveFile), wanted)
}

// keepAdditions adds a change by others to the wanted state, as far as it cannot keep the login
// out. It may still be a late effect of the run, or a ban of the controller.
func (g *guard) keepAdditions(from, to *live) {
	wanted, err := g.wantedLive()
	if err != nil {
		return
	}

	for _, tool := range firewallTools {
		if wanted.Tables[tool] != nil && from.Tables[tool] != nil && to.Tables[tool] != nil {
			wanted.mergeTables(tool, from, to, g.Connection)
		}
	}
	wanted.Zones = mergeList(wanted.armed.Zones, wanted.Zones, from.Zones, to.Zones, func(e zoneEntry) bool {
		return slices.Contains([]string{"port", "protocol", "service", "source-port"}, e.Kind)
	})
	wanted.Network = mergeList(wanted.armed.Network, wanted.Network, from.Network, to.Network, func(s setting) bool {
		_, rest, _ := strings.Cut(s.Add, " add ")
		network, _, _ := strings.Cut(rest, " ")
		return g.Connection.outside(network) && !onNewLink(wanted.armed.Network, s)
	})

	// A disarm removes the directory under this lock.
	if unlock, err := filelock.Dir(g.file(""), 0); err == nil {
		defer unlock()
		_ = g.writeJSON(g.file(wantedFile), wanted, 0o600) // without it, the verdict names the rules
	}
}

func (l *live) mergeTables(tool string, from, to *live, c connection) {
	names := maps.Clone(from.Tables[tool])
	maps.Copy(names, to.Tables[tool])
	for name, text := range names {
		t := tableChange{armed: l.armed.Tables[tool][name], wanted: l.Tables[tool][name], from: from.Tables[tool][name], to: to.Tables[tool][name]}
		if tool != "nft" { // its tables and built-in chains appear with the first rule
			t.armed = cmp.Or(t.armed, emptyTable(text))
			t.wanted = cmp.Or(t.wanted, t.armed)
		}

		ofRun := t.wanted == "" && t.from != ""
		ofOtherTool := name == firewalldTable || owned(text) || to.viewOfIptables(name) || from.viewOfIptables(name)
		if t.from != t.to && !ofRun && !ofOtherTool {
			l.Tables[tool][name] = t.merge(c)
		}
	}
}

// mergeList is tableChange.merge for a list. A change that also removes something from before the
// run is a new configuration, which a service may have loaded for the run, and does not count.
func mergeList[T comparable](armed, wanted, from, to []T, harmless func(T) bool) []T {
	inFrom := setOf(from)
	inTo := setOf(to)
	removed := func(entry T) bool { return inFrom[entry] && !inTo[entry] }
	if armed == nil || from == nil || to == nil || slices.ContainsFunc(armed, removed) {
		return wanted
	}

	wanted = slices.DeleteFunc(wanted, removed)
	for _, entry := range to {
		if !inFrom[entry] && harmless(entry) && !slices.Contains(wanted, entry) {
			wanted = append(wanted, entry)
		}
	}
	return wanted
}
