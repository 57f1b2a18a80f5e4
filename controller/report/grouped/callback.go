package grouped

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"volant/controller/report/events"
	"volant/controller/report/record"
	"volant/internal/hostrange"
	"volant/internal/thousands"
)

// Name selects the Callback in stdout_callback.
const Name = "volant.grouped"

// Callback prints each task once it has ended on all hosts. It needs events without secrets: see
// events.Masked.
type Callback struct {
	display *events.Display
	format  events.Format
	adHoc   bool

	free  bool    // hosts do not wait for each other, so a task ends only with its play
	tasks []*task // not printed yet, in the order of their start
	byID  map[uint64]*task
}

// task collects the results of one task.
type task struct {
	*events.Task
	counts  [statusCount]int
	groups  groups
	running map[string]details // by host, until its result
	errors  []error            // for suggestions

	warnings map[string]*hostWarning // by message, with HOST for the name
}

// hostWarning is a warning that names its host, as that of interpreter discovery does.
type hostWarning struct {
	events.Warning // of the first host
	hosts          map[string]bool
}

// details are the texts and diffs of a host's items.
type details struct {
	delegated    bool // see result
	texts, diffs []string
	changedItems []int // the positions in texts of those that have not failed
}

// maxAdvised bounds the errors of a task that are searched for suggestions.
const maxAdvised = 20

// NewCallback returns the callback. For an ad hoc command, it shows the output of the module.
func NewCallback(d *events.Display, format events.Format, adHoc bool) *Callback {
	return &Callback{display: d, format: format, adHoc: adHoc, byID: map[uint64]*task{}}
}

// Event implements events.Callback.
func (c *Callback) Event(e events.Event) {
	switch e := e.(type) {
	case events.PlayStart:
		c.Flush()
		c.playStart(e.Play)
	case events.TaskStart:
		c.task(e.Task)
	case events.FileDiff:
		c.task(e.Task).note(e.Host, "", diffOf(e, &c.format))
	case events.Item:
		t := c.task(e.Task)
		t.noteItem(e, itemText(e, c.showsOutput(e.Outcome)))
		c.warn(t, e.Host, e.Task, e.Outcome)
	case events.Result:
		c.result(e)
	case events.NoHostsRemaining:
		c.Flush()
		c.display.Print("NO MORE HOSTS LEFT", "error")
	case events.StepDone, events.StatsReady:
		c.Flush()
	}
}

func (c *Callback) playStart(p *events.Play) {
	c.free = p.Free()
	if c.adHoc {
		return
	}
	hosts := countHosts(len(p.Hosts))
	if p.Total > 0 {
		hosts = thousands.Format(len(p.Hosts)) + " of " + countHosts(p.Total)
	}
	c.display.Print(fmt.Sprintf("\nPLAY [%s]   %s", c.name(p.Name), hosts), "")
}

func (c *Callback) name(text string) string {
	return record.Cell(strings.TrimSpace(c.display.Masker.Mask(text)))
}

// task returns the collected results of a task, and begins it if it is new.
func (c *Callback) task(shown *events.Task) *task {
	if t := c.byID[shown.ID]; t != nil {
		return t
	}
	if !c.free {
		c.Flush()
	}
	t := &task{Task: shown, running: map[string]details{}, warnings: map[string]*hostWarning{}}
	c.byID[shown.ID] = t
	c.tasks = append(c.tasks, t)
	return t
}

func (c *Callback) showsOutput(o *events.Outcome) bool {
	return c.adHoc || (c.display.Verbosity > 0 && !isTrue(o, "_ansible_verbose_override"))
}

func (c *Callback) result(e events.Result) {
	t := c.task(e.Task)
	c.warn(t, e.Host, e.Task, e.Outcome)
	if e.Task.Include && e.Status == events.OK { // loading the file may still fail
		delete(t.running, e.Host)
		return
	}
	hasItems := e.Task.Loop && e.Value != nil && e.Value.Has("results")
	if !hasItems {
		t.note(e.Host, textOf(e.Host, e.Task, e.Outcome, c.showsOutput(e.Outcome)), "")
		t.noteDelegate(e.Host, e.Task, e.Outcome)
	}
	t.end(e.Host, statusOf(e))
}

// warn shows the warnings of a result or an item, and keeps its error for suggestions.
// Warnings that name the host are shown with the task.
func (c *Callback) warn(t *task, host string, shown *events.Task, o *events.Outcome) {
	if isHidden(shown, o) {
		return
	}
	for _, w := range o.Warnings {
		general := strings.ReplaceAll(w.Msg, "Host '"+host+"'", "HOST")
		if general == w.Msg || w.Cause != nil {
			c.display.Warn(w)
		} else if known := t.warnings[general]; known != nil {
			known.hosts[host] = true
		} else {
			t.warnings[general] = &hostWarning{w, map[string]bool{host: true}}
		}
	}
	for _, d := range o.Deprecations {
		c.display.Deprecate(d)
	}
	if o.Err != nil && len(t.errors) < maxAdvised {
		t.errors = append(t.errors, o.Err)
	}
}

// note adds a text or a diff to the coming result of a host.
func (t *task) note(host, text, diff string) {
	d := t.running[host]
	if text != "" {
		d.texts = append(d.texts, text)
	}
	if diff != "" {
		d.diffs = append(d.diffs, diff)
	}
	t.running[host] = d
}

func (t *task) noteItem(e events.Item, text string) {
	if text != "" && isTrue(e.Outcome, "changed") && !isError(e.Outcome) {
		d := t.running[e.Host]
		d.changedItems = append(d.changedItems, len(d.texts))
		t.running[e.Host] = d
	}
	t.note(e.Host, text, "")
	t.noteDelegate(e.Host, e.Task, e.Outcome)
}

// noteDelegate marks the coming result of a host if it has the error of another host.
func (t *task) noteDelegate(host string, shown *events.Task, o *events.Outcome) {
	if isDelegatedError(host, shown, o) {
		d := t.running[host]
		d.delegated = true
		t.running[host] = d
	}
}

func (t *task) end(host string, s status) {
	d := t.running[host]
	delete(t.running, host)
	t.counts[s]++
	if s >= ignored { // a bare label would pass for an item that has failed
		for _, i := range d.changedItems {
			d.texts[i] += " (changed)"
		}
	}
	r := result{status: s, text: strings.Join(d.texts, "\n"), diff: strings.Join(d.diffs, "\n"), delegated: d.delegated}
	if r != (result{status: ok}) && r != (result{status: skipped}) {
		t.groups.add(host, r)
	}
}

// Flush implements events.Flusher.
func (c *Callback) Flush() {
	for _, t := range c.tasks {
		for _, host := range slices.Sorted(maps.Keys(t.running)) { // in the middle of a loop
			t.end(host, incomplete)
		}
		c.printWarnings(t)
		c.printTask(t)
	}
	c.tasks = nil
	clear(c.byID)
}

func (c *Callback) printWarnings(t *task) {
	for _, general := range slices.Sorted(maps.Keys(t.warnings)) {
		w := t.warnings[general]
		if len(w.hosts) > 1 {
			w.Msg = record.Cell(hostrange.Join(slices.Sorted(maps.Keys(w.hosts)))) + ": " + general
		}
		c.display.Warn(w.Warning)
	}
}

func (c *Callback) printTask(t *task) {
	var counts strings.Builder
	for s, n := range t.counts {
		if n > 0 {
			counts.WriteString("   " + c.display.Paint(statuses[s].word+" "+thousands.Format(n), statuses[s].color))
		}
	}
	if t.Include && counts.Len() == 0 {
		return
	}
	kind := "TASK"
	if t.Handler {
		kind = "HANDLER"
	}
	c.display.PrintPainted(fmt.Sprintf("%s [%s]%s", kind, c.name(t.Name), &counts))
	list := t.groups.sorted()
	width := wordWidth(list)
	for _, g := range list {
		c.printGroup(g, width)
	}
	for _, err := range t.errors {
		c.display.Advise(err)
	}
}

// detailIndent precedes the lines below a group's hosts.
const detailIndent = "      "

// diffColors are the colors of a diff's lines, by their first character.
var diffColors = map[byte]string{'+': "diff_add", '-': "diff_remove", '@': "diff_lines"}

func (c *Callback) printGroup(g *group, width int) {
	line := fmt.Sprintf("  %-*s  %s", width, statuses[g.status].word, record.Cell(hostrange.Join(g.hosts)))
	text := strings.TrimRight(record.Printable(c.display.Masker.Mask(g.text)), "\n")
	if strings.Contains(text, "\n") {
		line += ":" + strings.ReplaceAll("\n"+text, "\n", "\n"+detailIndent)
	} else if text != "" {
		line += ": " + text
	}
	c.display.Print(line, statuses[g.status].color)
	for line := range strings.Lines(record.Printable(c.display.Masker.Mask(g.diff))) {
		c.display.Print(detailIndent+line, diffColors[line[0]])
	}
}
