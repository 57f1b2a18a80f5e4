package plan

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"volant/controller/change/plan/redact"
	"volant/controller/project/lang/playbook"
	"volant/controller/report/events"
	"volant/controller/report/record"
)

// Collector makes a plan of a check run. It is the run's Hook and one of its callbacks.
type Collector struct {
	// PrivateDiffs has the masked diffs of private files computed. It is set before the run.
	PrivateDiffs bool

	secrets *redact.Secrets
	key     *Key
	files   files
	noLog   sync.Map // by the path of a module: its options with no_log

	// Begin sets these.
	sources *Sources
	inputs  Inputs
	places  map[string]int // in the inventory
	always  map[string]Uncertainty

	topology *inventoryTopology // see NoteTopology

	hasUncertainty atomic.Bool // a host has an uncertain value
	uncertainNames sync.Map    // the set of variables that have been uncertain on any host

	mu       sync.RWMutex // guards what follows, and the hosts
	hosts    map[string]*host
	play     *playbook.Play
	batch    []*host
	written  pending        // to the files of the controller
	local    bool           // a change is pending on the controller
	order    map[string]int // of task IDs, as they were first seen
	leaders  []leader       // see Report.LeadingHosts
	runOnce  []Task         // see Report.RunOnceTasks
	entries  map[entryKey]*entryHosts
	bindings map[Binding]map[*host]int // how often each host has it
}

// host is what a Collector knows of a host.
type host struct {
	name          string
	named         bool // by a play, rather than only by delegate_to
	planned       bool // it is among Report.Hosts
	place         int  // in Report.Hosts
	play          string
	pending       pending
	uncertainties map[string]Uncertainty            // about its variables
	assumed       map[string]Uncertainty            // by the ID of an include, or by play
	loops         map[string]map[string]Uncertainty // by the ID of an include: Trial.LoopVariables
	unknownLoops  map[string]bool                   // the IDs of includes whose items may differ
	blocks        map[*playbook.Block]*blockState
	notified      []string // the handlers that changes have notified
	// mayNotify are the handlers that other entries may notify, and whether only precautions do.
	mayNotify map[string]bool
	last      *Failure // its last error, which rescue may have handled
	failure   *Failure
	runsOnce  bool // a task with run_once would or may change something
	// lacksVariables says that a task was stopped which may have set any variable.
	lacksVariables bool

	upgradeItems map[string]int        // by task, the number of items that only upgrade
	handlerTerms map[handlerTerms]bool // of its bindings in this play
}

type entryHosts struct {
	order int
	hosts map[*host]int // how often each has the entry
}

// NewCollector returns a Collector whose texts hide secrets.
func NewCollector(secrets *record.Secrets) *Collector {
	return &Collector{
		secrets: redact.New(secrets.Masker, UnknownValue),
		hosts:   map[string]*host{}, order: map[string]int{}, entries: map[entryKey]*entryHosts{}, bindings: map[Binding]map[*host]int{},
	}
}

// Begin notes the inputs of the run, before its first task.
func (c *Collector) Begin(key *Key, s *Sources) {
	c.key, c.sources, c.inputs, c.always, c.places = key, s, s.inputs(key), initialUncertainties(s.RequestVariables), map[string]int{}
	c.noteExtra(s.Extra)
	for i, h := range s.Inventory.Hosts() {
		c.places[h.Name] = i + 1
	}
}

// Project implements Hook.
func (c *Collector) Project() Project { return c.sources.Project }

// Shuffle implements Hook.
func (c *Collector) Shuffle(hosts []string) { c.key.shuffle(hosts) }

// Before implements Hook.
func (*Collector) Before(*Item) error { return nil }

// After implements Hook. Package task calls Judge instead, which can still alter the result.
func (*Collector) After(*Item) {}

// host returns the state of a host. c.mu is held.
func (c *Collector) host(name string) *host {
	h := c.hosts[name]
	if h == nil {
		h = &host{name: name, uncertainties: map[string]Uncertainty{}, assumed: map[string]Uncertainty{}, loops: map[string]map[string]Uncertainty{}, blocks: map[*playbook.Block]*blockState{}}
		h.unknownLoops = map[string]bool{}
		c.hosts[name] = h
	}
	return h
}

// Event implements events.Callback.
func (c *Collector) Event(e events.Event) {
	switch e := e.(type) {
	case events.PlayStart:
		c.mu.Lock()
		defer c.mu.Unlock()
		c.play, _ = e.Play.Source.(*playbook.Play)
		c.batch = nil
		id := c.sources.Project.HandlersID(c.play)
		for _, name := range e.Play.Hosts {
			h := c.host(name)
			h.named, h.play, h.notified, h.mayNotify = true, id, nil, nil
			h.handlerTerms = nil
			c.batch = append(c.batch, h)
		}
	case events.Result:
		if e.Status == events.Failed && !e.IgnoreErrors || e.Status == events.Unreachable && !e.Task.IgnoreUnreachable {
			f := c.failure(e)
			c.mu.Lock()
			defer c.mu.Unlock()
			c.host(e.Host).last = f
		}
	}
}

// Stop notes that errors on other hosts have ended the run before these hosts finished. Without names,
// it stands for all hosts so far. c may be nil.
func (c *Collector) Stop(names ...string) {
	if c == nil {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if names == nil {
		names = slices.Collect(maps.Keys(c.hosts))
	} else {
		for _, name := range names {
			c.host(name).named = true
		}
	}
	for _, name := range names {
		c.host(name).failure = &Failure{Message: "Errors on other hosts ended the run before this host was finished."}
	}
}

// Finish returns the plan of a run that has ended. It completes report, which says what the run is.
func (c *Collector) Finish(report Report, opt Options, recap *events.Stats) *Plan {
	var hosts []*host
	for _, h := range c.hosts {
		if h.named && recap.Host(h.name).Offline {
			h.failure, report.Pending = &Failure{}, append(report.Pending, h.name) // so it has no entries
		} else if h.named {
			hosts = append(hosts, h)
		}
	}
	slices.Sort(report.Pending)
	place := func(h *host) int { return cmp.Or(c.places[h.name], len(c.places)+1) }
	slices.SortFunc(hosts, func(a, b *host) int { return cmp.Or(place(a)-place(b), cmp.Compare(a.name, b.name)) })
	same := map[[2]string]int{} // places in report.Failures
	for i, h := range hosts {
		h.place, report.Hosts = i, append(report.Hosts, h.name)
		h.planned = true
		if n := recap.Host(h.name); n.Failed+n.Unreachable > 0 {
			h.failure = cmp.Or(h.last, &Failure{Message: "The host failed."})
		}
		if h.runsOnce && (c.sources.HostsComeAndGo || c.sources.RollsBack) {
			report.RunOnceHosts = append(report.RunOnceHosts, h.name)
		}
		if f := h.failure; f != nil {
			key := [2]string{f.Task.ID, f.Message}
			if _, known := same[key]; !known {
				same[key] = len(report.Failures)
				report.Failures = append(report.Failures, Failure{Task: c.hideTask(f.Task), Message: c.hide(f.Message), Unreachable: f.Unreachable})
			}
			report.Failures[same[key]].Hosts = append(report.Failures[same[key]].Hosts, h.name)
		}
	}
	report.Entries = c.report(report.Hosts)
	report.LeadingHosts = c.leadingHosts()
	if len(report.RunOnceHosts) > 0 {
		for _, t := range c.runOnce {
			report.RunOnceTasks = append(report.RunOnceTasks, c.hideTask(t))
		}
	}
	c.files.digests(c.key, c.sources, c.inputs.Files)
	return &Plan{
		Report: report, Salt: c.key.salt, KeyCheck: c.key.Digest(nil, false), Options: opt, Inputs: c.inputs, Bindings: c.sortedBindings(),
		Topology: c.finishTopology(report.LeadingHosts),
	}
}

func (c *Collector) sortedBindings() []Binding {
	var bindings []Binding
	for b, counts := range c.bindings {
		b.dropAmbiguousNames(counts)
		places := map[int][]int{} // by count
		for h, n := range counts {
			if b.Class == ClassAtApply {
				n = 0
			}
			if h.failure == nil {
				places[n] = append(places[n], h.place)
			}
		}
		for n, list := range places {
			b.Count, b.Hosts = n, record.Ranges(list)
			bindings = append(bindings, b)
		}
	}
	slices.SortFunc(bindings, func(a, b Binding) int {
		return cmp.Or(c.order[a.Task]-c.order[b.Task], cmp.Compare(a.Hosts, b.Hosts), cmp.Compare(a.Args, b.Args))
	})
	return bindings
}
