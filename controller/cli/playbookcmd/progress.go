package playbookcmd

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/term"

	"volant/controller/cli"
	"volant/controller/report/events"
	"volant/controller/report/grouped"
	"volant/controller/report/record"
	"volant/internal/hostrange"
	"volant/internal/masking"
	"volant/internal/thousands"
)

// A task that takes longer than progressAfter has a line on the terminal that
// says what is waited for, until the next line of output.
const (
	progressAfter = 2 * time.Second
	progressEvery = 500 * time.Millisecond
	progressNames = 3 // hosts or ranges named
)

// progress is that line. It is shown where standard error is a terminal.
type progress struct {
	show   func(text string)
	asked  func() bool // a question is on the terminal
	width  int
	now    func() time.Time
	masker *masking.Masker
	// grouped output shows nothing of a task before its end, so the line appears earlier, with
	// the task's name and failures.
	grouped bool
	// fixed selects the line of runner.hasFixedOutput, which ends with the first recap.
	fixed bool

	mu           sync.Mutex // guards the fields below
	task         *events.Task
	free         bool      // see events.Play.Free
	begin        time.Time // of the task, or of a free play with grouped output
	done, failed int
	busy         map[string]bool
	shown, ended bool
}

// startProgress keeps the line up to date until stop is called. Without a terminal it does nothing.
func (p *runner) startProgress(bus *events.Bus) (line *progress, stop func()) {
	line = &progress{show: p.Display.Progress, now: time.Now, masker: p.Masker, grouped: p.grouped, busy: map[string]bool{}}
	line.fixed = p.hasFixedOutput() && !p.grouped
	f := cli.FileOf(p.Stderr)
	if f == nil || !term.IsTerminal(int(f.Fd())) || p.python.HasScreen() {
		return line, func() {}
	}
	line.width = max(20, p.Display.Columns)
	if w, _, err := term.GetSize(int(f.Fd())); err == nil && w > 0 {
		line.width = w - 1
	}
	line.asked = func() bool { return p.Prompt != nil && p.Prompt.Busy() }
	bus.Add(line)
	stopped := make(chan struct{})
	var ticking sync.WaitGroup
	ticking.Go(func() { // ends with stop
		t := time.NewTicker(progressEvery)
		defer t.Stop()
		for {
			select {
			case <-t.C:
				line.tick()
			case <-stopped:
				return
			}
		}
	})
	return line, func() {
		close(stopped)
		ticking.Wait()
	}
}

// Event implements events.Callback.
func (p *progress) Event(e events.Event) {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch e := e.(type) {
	case events.PlayStart:
		p.free = e.Play.Free()
		p.restart()
	case events.TaskStart:
		p.task = e.Task
		if !p.free || !p.grouped {
			p.restart()
		}
	case events.HostStart:
		p.busy[e.Host] = true
	case events.Result:
		delete(p.busy, e.Host)
		p.done++
		if grouped.Fails(e) {
			p.failed++
		}
	case events.Stopped:
		if !p.fixed {
			delete(p.busy, e.Host)
		}
	case events.StatsReady:
		p.ended = p.fixed
		clear(p.busy)
		p.hide()
	}
}

func (p *progress) restart() {
	p.begin, p.done, p.failed = p.now(), 0, 0
	p.hide()
}

func (p *progress) clear() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.hide()
}

func (p *progress) hide() {
	if p.shown {
		p.show("")
		p.shown = false
	}
}

func (p *progress) tick() {
	p.mu.Lock()
	defer p.mu.Unlock()
	took := p.now().Sub(p.begin)
	due := !p.ended && (took >= progressAfter || p.grouped)
	if len(p.busy) == 0 || p.task == nil || !due || p.asked() {
		p.hide()
		return
	}
	if p.fixed { // names are printed as in the output around the line, and cut by characters
		p.show(fmt.Sprintf("%.*s", p.width, p.masker.Mask(p.fixedText(took))))
	} else {
		p.show(events.FitWidth(record.Cell(p.masker.Mask(p.text(took))), p.width))
	}
	p.shown = true
}

// text is the line for a task that has taken so long.
func (p *progress) text(took time.Duration) string {
	seconds := int(took / time.Second)
	total := max(p.task.Hosts, p.done+len(p.busy)) // forks and throttle keep hosts from starting
	text := fmt.Sprintf("%s of %s hosts done after %d s", thousands.Format(p.done), thousands.Format(total), seconds)
	if p.free { // the hosts are at different tasks
		text = fmt.Sprintf("After %d s", seconds)
	}
	if p.grouped && p.failed > 0 {
		text += ", " + thousands.Format(p.failed) + " failed"
	}
	text += ", waiting for " + hostrange.Brief(slices.Collect(maps.Keys(p.busy)), progressNames)
	if p.grouped && !p.free {
		text += "  [" + events.NameMasker(p.masker, p.task.Templated).MaskField(p.task.Name) + "]"
	}
	return text
}

// fixedText has no ranges or separators, and counts only the hosts that have started.
func (p *progress) fixedText(took time.Duration) string {
	names := slices.Sorted(maps.Keys(p.busy))
	waiting := strings.Join(names[:min(len(names), progressNames)], ", ")
	if more := len(names) - progressNames; more > 0 {
		waiting += fmt.Sprintf(" and %d more", more)
	}
	return fmt.Sprintf("%d of %d hosts done after %d s, waiting for %s", p.done, p.done+len(names), int(took/time.Second), waiting)
}
