// Package profile implements --profile: a callback that reports where the time of a run went.
package profile

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"volant/controller/report/events"
	"volant/internal/py/value"
	"volant/internal/stopwatch"
)

// began is the start time of the process.
var began = time.Now()

// phases are where the time of a host went, in the order shown.
var phases = []string{"queue", "render", "union", "connect", "wire", "host", "barrier"}

// phaseNotes say what the phases are.
const phaseNotes = "queue: waiting to start; render: templates, plugins and pauses; union: finding modules; connect: waiting for the connection;\n" +
	"wire: round trips, and starting sudo and Python; host: module execution; barrier: waiting for other hosts"

// displayNames rewords execution paths for the table. The JSON form has them as released.
var displayNames = strings.NewReplacer("handed back:", "fallback:", "no answer", "no response")

type spent map[string]time.Duration

func (s spent) dict() *value.Dict {
	d := value.NewDict(len(phases))
	for _, p := range phases {
		d.Set(p, s[p].Seconds())
	}
	return d
}

// taskProfile is what a task took, over all hosts.
type taskProfile struct {
	name, action, path string
	wall               time.Duration
	hosts              int
	spent              spent
	parts              map[stopwatch.Kind]time.Duration
	requestCounts
}

// Profile collects where the time of a run went.
type Profile struct {
	Settings Settings

	form      string
	load      time.Duration // until the first playbook began
	compile   time.Duration
	names     []string // of hosts, in the order met
	hosts     map[string]spent
	counts    map[string]int
	agentless map[string]bool // hosts for which ansible-core ran a task
	ahead     events.ReadAhead
	tasks     []*taskProfile
	byID      map[uint64]*taskProfile
	doing     map[string]*requestCounts // each host's task in progress
	step      []ended
	time      breakdown

	trips, slowTrips int // sub-tasks that were sent, and those with slow round trips
}

// ended notes that a host has finished the current step.
type ended struct {
	host string
	took time.Duration
}

var _ events.Callback = (*Profile)(nil)

// New makes the callback of --profile, nil without it.
func New(form string) *Profile {
	if form == "" {
		return nil
	}
	return &Profile{
		form: form, hosts: map[string]spent{}, counts: map[string]int{}, agentless: map[string]bool{},
		byID: map[uint64]*taskProfile{}, doing: map[string]*requestCounts{}, time: newBreakdown(),
	}
}

// Event implements events.Callback.
func (p *Profile) Event(e events.Event) {
	switch e := e.(type) {
	case events.PlayStart, events.StatsReady:
		p.time.endStep()
	case events.PlaybookStart:
		if p.load == 0 {
			p.load = time.Since(began)
		}
	case events.Phase:
		if e.Name == "compile" {
			p.compile += e.Took
		}
	case events.SubTask:
		d := p.doing[e.Host]
		if d == nil {
			d = &requestCounts{ways: map[string]int{}}
			p.doing[e.Host] = d
		}
		if e.Path == events.PathAgentless {
			p.agentless[e.Host] = true
		}
		way := e.Path
		if way == "" {
			way = "no answer"
		}
		early := 0
		if e.ReadAhead {
			early = 1
		} else if e.RoundTrips > 0 {
			p.trips++
			if e.Wire >= slowTrip*time.Duration(e.RoundTrips) {
				p.slowTrips++
			}
		}
		d.add(&requestCounts{ways: map[string]int{way: 1}, subTasks: 1, readAhead: early, trips: e.RoundTrips, sent: e.Sent, received: e.Received})
	case events.ReadAhead:
		p.ahead = e
	case events.Result:
		p.result(e)
		p.time.result(e)
	case events.StepDone:
		t := p.task(e.Task)
		t.wall += e.Wall
		for _, d := range p.step {
			wait := max(0, e.Wall-d.took)
			p.hosts[d.host]["barrier"] += wait
			t.spent["barrier"] += wait
		}
		p.step = p.step[:0]
		p.time.endStep()
	}
}

func (p *Profile) task(t *events.Task) *taskProfile {
	out := p.byID[t.ID]
	if out == nil {
		out = &taskProfile{name: t.Name, action: t.Action, path: t.Path, spent: spent{}, parts: map[stopwatch.Kind]time.Duration{}, requestCounts: requestCounts{ways: map[string]int{}}}
		p.byID[t.ID] = out
		p.tasks = append(p.tasks, out)
	}
	return out
}

func (p *Profile) result(e events.Result) {
	h := p.hosts[e.Host]
	if h == nil {
		h = spent{}
		p.hosts[e.Host] = h
		p.names = append(p.names, e.Host)
	}
	p.counts[e.Host]++
	t := p.task(e.Task)
	t.hosts++
	for _, i := range e.Spent {
		t.parts[i.Kind] += i.Time
	}
	tm := e.Timing
	for _, s := range []spent{h, t.spent} {
		s["queue"] += tm.Queue
		s["render"] += tm.Render
		s["union"] += tm.Union
		s["connect"] += tm.Connect
		s["wire"] += tm.Wire
		s["host"] += tm.Host
	}
	d := p.doing[e.Host]
	delete(p.doing, e.Host)
	switch {
	case d != nil:
	case e.Status == events.Skipped:
		d = &requestCounts{ways: map[string]int{"skipped": 1}}
	default:
		d = &requestCounts{ways: map[string]int{"controller": 1}}
	}
	if e.Task.NoLog || e.Value.Bool("_ansible_no_log") {
		d.hideReasons()
		hideReasons(e.Spent)
	}
	t.add(d)
	p.step = append(p.step, ended{e.Host, tm.Queue + tm.Total})
}

// Report writes what was collected.
func (p *Profile) Report(w io.Writer) {
	p.time.endStep()
	if p.form == "json" {
		p.json(w)
		return
	}
	fmt.Fprintf(w, "\nPROFILE: %s, of which load %s, compile %s\n%s\n\n", secs(p.time.total()), secs(p.load), secs(p.compile), phaseNotes)
	wide := len("host")
	for _, n := range p.names {
		wide = max(wide, len(n))
	}
	wide = min(wide, 40)
	fmt.Fprintf(w, "%-*s %6s", wide, "host", "tasks")
	for _, ph := range phases {
		fmt.Fprintf(w, " %9s", ph)
	}
	fmt.Fprintln(w)
	for _, n := range p.names {
		fmt.Fprintf(w, "%-*s %6d", wide, printable(n), p.counts[n])
		for _, ph := range phases {
			fmt.Fprintf(w, " %9s", secs(p.hosts[n][ph]))
		}
		fmt.Fprintln(w)
	}
	fmt.Fprintf(w, "\n%9s %9s %9s %9s %6s  %s\n", "time", "render", "wire", "host", "hosts", "task and execution path")
	for _, t := range p.tasks {
		fmt.Fprintf(w, "%9s %9s %9s %9s %6d  %s\n", secs(t.took()), secs(t.spent["render"]), secs(t.spent["wire"]), secs(t.spent["host"]), t.hosts, printable(t.name))
		for _, way := range t.sorted() {
			fmt.Fprintf(w, "%48s%s\n", "", printable(displayNames.Replace(way)))
		}
		early := ""
		if t.readAhead > 0 {
			early = fmt.Sprintf(", %d read ahead", t.readAhead)
		}
		if t.trips+t.readAhead > 0 {
			fmt.Fprintf(w, "%48s%d sub-tasks, %d round trips%s%s\n", "", t.subTasks, t.trips, early, t.moved())
		}
	}
	if len(p.agentless) > 0 {
		fmt.Fprintf(w, "\nWithout an agent: %s\n", printable(strings.Join(slices.Sorted(maps.Keys(p.agentless)), ", ")))
	}
	if a := p.ahead; a.Used+a.Dropped > 0 {
		fmt.Fprintf(w, "\nRead ahead: %d sub-tasks, of which %d were used\n", a.Used+a.Dropped, a.Used)
	}
	p.time.text(w)
	writeAdvice(w, p.advise())
}

// took is the task's time: from its start until every host was done, or, if hosts run independently,
// the sum over hosts.
func (t *taskProfile) took() time.Duration {
	if t.wall > 0 {
		return t.wall
	}
	var sum time.Duration
	for _, ph := range phases {
		if ph != "queue" && ph != "barrier" {
			sum += t.spent[ph]
		}
	}
	return sum
}

// sorted are the ways the task's sub-tasks ran, the most frequent first.
func (t *taskProfile) sorted() []string {
	names := make([]string, 0, len(t.ways))
	for n := range t.ways {
		names = append(names, n)
	}
	slices.SortFunc(names, func(a, b string) int { return cmp.Or(t.ways[b]-t.ways[a], strings.Compare(a, b)) })
	for i, n := range names {
		if t.ways[n] > 1 {
			names[i] = fmt.Sprintf("%s, %d times", n, t.ways[n])
		}
	}
	return names
}

func (p *Profile) json(w io.Writer) {
	hosts, tasks := value.NewDict(len(p.names)), &value.List{}
	for _, n := range p.names {
		d := p.hosts[n].dict()
		d.Set("tasks", int64(p.counts[n]))
		if p.agentless[n] {
			d.Set("agentless", true)
		}
		hosts.Set(n, d)
	}
	for _, t := range p.tasks {
		ways := value.NewDict(len(t.ways))
		for way, n := range t.ways {
			ways.Set(way, int64(n))
		}
		tasks.Items = append(tasks.Items, value.DictOf("name", t.name, "path", t.path, "hosts", int64(t.hosts), "wall", t.took().Seconds(),
			"seconds", t.spent.dict(), "ways", ways, "action", t.action, "sub_tasks", int64(t.subTasks), "round_trips", int64(t.trips), "read_ahead", int64(t.readAhead),
			"bytes", value.DictOf("sent", t.sent, "received", t.received), "parts", partsDict(t.parts)))
	}
	doc := value.DictOf("total", p.time.total().Seconds(), "load", p.load.Seconds(), "compile", p.compile.Seconds(), "hosts", hosts, "tasks", tasks,
		"read_ahead", value.DictOf("used", int64(p.ahead.Used), "dropped", int64(p.ahead.Dropped)))
	p.time.addTo(doc)
	doc.Set("advice", adviceList(p.advise()))
	fmt.Fprintln(w, strings.ToValidUTF8(events.Dump(doc, -1, false), "?"))
}

// secs formats a duration for display.
func secs(d time.Duration) string {
	switch {
	case d < time.Second:
		return fmt.Sprintf("%.1fms", float64(d)/1e6)
	case d < 100*time.Second:
		return fmt.Sprintf("%.2fs", d.Seconds())
	}
	return d.Round(time.Second).String()
}
