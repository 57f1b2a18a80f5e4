package recording

import (
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"strings"

	"volant/controller/engine/run"
	"volant/controller/project/inventory"
	"volant/controller/project/reads"
	"volant/controller/report/record"
	"volant/internal/jobenv"
)

var errNoKey = errors.New("cannot digest the inventory's variables, because the controller's key is not readable")

// maxPeerText bounds the ranges of record.Reads.Peers, in bytes. Beyond it, hosts with peers count
// as readers of all hosts.
const maxPeerText = 4 << 20

// inputs makes the line record.Reads.
type inputs struct {
	tracker   *reads.Tracker
	inventory *inventory.Inventory
	sources   *sourceVariables
	hosts     []string
	groups    map[string]int // see reads.Options
	secrets   map[string]string
	check     bool
	tags      []string // reads.Options.SkippableTags
	confirmed []string // jobenv.ConfirmedVariables
	isSecret  func(name string) bool
}

// Reads returns the tracker for a run of playbooks that a server has started, and nil for other
// runs. Call it after Hosts, and before the tasks run.
func (c *Recording) Reads(j *run.Project, check bool) *reads.Tracker {
	if _, ofServer := j.Getenv("VOLANT_JOB"); c == nil || c.off || c.key == nil || !ofServer {
		return nil
	}
	in := &inputs{inventory: j.Inventory, sources: newSourceVariables(c.key, j), groups: map[string]int{}, check: check}
	in.isSecret = func(name string) bool { return c.secrets.Hide(name) != name }
	for _, h := range j.Inventory.Hosts() {
		in.hosts = append(in.hosts, h.Name)
	}
	for _, g := range j.Inventory.Groups() {
		in.groups[g.Name] = len(g.AllHosts())
	}
	if text, _ := j.Getenv(jobenv.SecretDigests); text != "" {
		_ = json.Unmarshal([]byte(text), &in.secrets) // a server wrote it
	}
	if text, _ := j.Getenv(jobenv.SkippableTags); text != "" {
		in.tags = strings.Split(text, "\n")
	}
	if text, _ := j.Getenv(jobenv.ConfirmedVariables); text != "" {
		in.confirmed = strings.Split(text, "\n")
	}
	in.tracker = reads.New(reads.Options{Hosts: in.hosts, Groups: in.groups, Check: check, SkippableTags: in.tags})
	c.inputs = in
	return in.tracker
}

// line returns the line, once the tasks have ended. It is nil if it would be too long.
func (in *inputs) line() *record.Reads {
	if in == nil {
		return nil
	}
	l := &record.Reads{Secrets: in.secrets, Machines: map[string]string{}, Skippable: in.skippable()}
	byHandlers, onlyFailed := taskReaders{}, taskReaders{}
	eachHandler := map[string]taskReaders{}
	for _, handler := range in.tracker.Handlers() {
		eachHandler[handler] = taskReaders{}
	}
	readers := map[reads.Kind]rangesByName{reads.Variable: {}, reads.Group: {}, reads.Environment: {}, reads.Peer: {}, reads.Store: {}}
	peers := peerReaders{byPlace: make([]ranges, len(in.hosts))}
	covered := make([]bool, len(in.hosts))
	recorded := map[reads.Input]string{}
	nameOf := func(input reads.Input) string {
		if _, known := recorded[input]; !known {
			recorded[input] = in.recordedName(input)
		}
		return recorded[input]
	}
	for result := range in.tracker.Results() {
		covered[result.Place] = true
		if result.Machine != "" {
			l.Machines[in.hosts[result.Place]] = keyed(in.sources.key, []byte("machine\x00"+result.Machine))
		}
		for peer := range result.Peers {
			covered[peer] = true
			peers.add(peer, result.Place)
		}
		for handler, read := range result.ByHandler {
			byHandlers.add(read, result.Place, nameOf)
			eachHandler[handler].add(read, result.Place, nameOf)
		}
		onlyFailed.add(result.OnlyFailed, result.Place, nameOf)
		readsAll := slices.Contains(result.Inputs, reads.Input{Kind: reads.Variable, Name: reads.Everything})
		for _, input := range result.Inputs {
			isListed := besideEverything[input.Name] || strings.HasPrefix(input.Name, reads.OrderPrefix)
			redundant := readsAll && input.Kind == reads.Variable && !isListed
			if name := nameOf(input); name != "" && !redundant {
				readers[input.Kind].add(name, result.Place)
			}
		}
	}
	l.Variables, l.Groups, l.Environment = readers[reads.Variable].texts(), readers[reads.Group].texts(), readers[reads.Environment].texts()
	l.Stores = readers[reads.Store].texts()
	in.expandOrder(l.Variables)
	l.ByHandlers = byHandlers.texts()
	l.Handlers = byHandlers.names()
	if l.Handlers != nil {
		l.EachHandler = in.byDigest(eachHandler)
	}
	l.OnlyFailed = onlyFailed.texts()
	l.Peers = peers.texts(in.hosts, readers[reads.Peer].texts())
	coversAll := l.Peers[record.Everything] != "" || len(in.confirmed) > 0
	covers := func(place int) bool { return coversAll || covered[place] }
	l.Values = in.sources.values(slices.AppendSeq(slices.Clone(in.confirmed), maps.Keys(l.Variables)), covers)
	var hidden ranges
	for place, name := range in.hosts {
		if in.inventory.Hidden(name) {
			hidden.add(place)
		}
	}
	l.Hidden = hidden.String()
	if l.Size() > record.MaxReads {
		l.ByHandlers, l.EachHandler, l.OnlyFailed = nil, nil, nil
	}
	if l.Size() > record.MaxReads && !in.check { // a check must not claim more than it has evaluated
		l.Variables = map[string]string{record.Everything: hostsInAny(l.Variables, len(in.hosts)), reads.GroupNames: l.Variables[reads.GroupNames]}
		l.Values = in.sources.values([]string{record.Everything, reads.GroupNames}, covers)
	}
	if l.Size() > record.MaxReads {
		return nil
	}
	return l
}

// byDigest returns record.Reads.EachHandler.
func (in *inputs) byDigest(handlers map[string]taskReaders) map[string]*record.Readers {
	out := map[string]*record.Readers{}
	for description, readers := range handlers {
		out[keyed(in.sources.key, []byte("handler\x00"+description))] = readers.texts()
	}
	return out
}

// expandOrder makes the hosts that have read the order of any group readers of that of each.
func (in *inputs) expandOrder(readers map[string]string) {
	const anyOrder = reads.OrderPrefix + reads.Everything
	ofAny := readers[anyOrder]
	if ofAny == "" {
		return
	}

	delete(readers, anyOrder)
	for group, size := range in.groups {
		name := reads.OrderPrefix + group
		switch {
		case size < 2:
		case readers[name] == "":
			readers[name] = ofAny
		default:
			readers[name] = hostsInAny(map[string]string{name: readers[name], anyOrder: ofAny}, len(in.hosts))
		}
	}
}

// skippable returns record.Reads.Skippable.
func (in *inputs) skippable() *record.Skippable {
	if len(in.tags) == 0 {
		return nil
	}
	return in.namesOf(in.tracker.Skippable())
}

// namesOf returns the recorded names of some inputs.
func (in *inputs) namesOf(read []reads.Input) *record.Skippable {
	names := map[reads.Kind][]string{}
	for _, input := range read {
		if name := in.recordedName(input); name != "" {
			names[input.Kind] = append(names[input.Kind], name)
		}
	}
	sorted := func(kind reads.Kind) []string { return slices.Compact(slices.Sorted(slices.Values(names[kind]))) }
	return &record.Skippable{Variables: sorted(reads.Variable), Groups: sorted(reads.Group), Environment: sorted(reads.Environment)}
}

// besideEverything are the variables that are listed for a host that has read all variables. The
// digest under record.Everything lacks them.
var besideEverything = map[string]bool{record.Everything: true, reads.GroupNames: true, "volant_address": true, "volant_system": true}

// recordedName returns the name under which the line has an input, or "" if it is none.
func (in *inputs) recordedName(input reads.Input) string {
	_, inSources := in.groups[input.Name]
	switch {
	case input.Kind == reads.Group && inSources:
		return input.Name
	case input.Kind == reads.Group && in.inventory.Group(input.Name) != nil: // a task has made it
		return ""
	case input.Kind == reads.Peer && in.inventory.Seen(input.Name) != nil: // likewise, or the implicit localhost
		return ""
	case strings.HasPrefix(input.Name, reads.OrderPrefix) && in.isSecret(input.Name):
		return reads.OrderPrefix + reads.Everything
	case in.isSecret(input.Name): // a template can use any text as a name
		return record.Everything
	}
	return input.Name
}

// peerReaders has the hosts that have read each host of the inventory.
type peerReaders struct {
	byPlace []ranges
	all     ranges // the readers of any
	size    int
}

func (p *peerReaders) add(peer, reader int) {
	p.all.add(reader)
	if p.size <= maxPeerText {
		r := &p.byPlace[peer]
		before := len(r.text)
		r.add(reader)
		p.size += len(r.text) - before
	}
}

// texts adds the readers to out, which has those of the hosts that the inventory lacks.
func (p *peerReaders) texts(hosts []string, out map[string]string) map[string]string {
	if p.size > maxPeerText {
		out[record.Everything] = hostsInAny(map[string]string{"named": out[record.Everything], "known": p.all.String()}, len(hosts))
		return out
	}
	for place, name := range hosts {
		if text := p.byPlace[place].String(); text != "" {
			out[name] = text
		}
	}
	return out
}

// hostsInAny returns the hosts that are in any of the ranges.
func hostsInAny(sets map[string]string, hosts int) string {
	member := make([]bool, hosts)
	for _, text := range sets {
		for _, place := range record.Numbers(text, hosts) {
			member[place] = true
		}
	}
	var out ranges
	for place, ok := range member {
		if ok {
			out.add(place)
		}
	}
	return out.String()
}
