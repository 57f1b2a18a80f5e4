package runlog

import (
	"bytes"
	"cmp"
	"slices"
	"strconv"

	"volant/controller/project/lang/playbook"
	"volant/controller/report/record"
)

// maxWeight bounds the memory of an outline: a record may come from elsewhere.
const maxWeight = 128 << 20

// scanner builds an outline.
type scanner struct {
	offset  int64
	folds   []Fold
	count   map[Kind]int
	play    int            // index of the current play, or -1
	places  map[string]int // of its hosts
	tasks   map[uint64]int // its folds
	current int            // the fold that messages belong to
	include int            // that of the latest task that includes a file, or 0
	report  *record.Builder
	adhoc   bool
	weight  int

	results, bytes int
}

func newScanner(s *record.Summary) *scanner {
	own := *s // the builder changes it
	sc := &scanner{count: map[Kind]int{}, play: -1, report: record.NewBuilder(&own), adhoc: s.Command == "adhoc"}
	sc.begin(Fold{Kind: Start, Name: "Before the first play", output: true})
	return sc
}

func (sc *scanner) begin(f Fold) {
	if f.repeats == 0 {
		sc.count[f.Kind]++
		f.number = sc.count[f.Kind]
	}
	prefix := string(f.Kind)
	if f.Kind == Task {
		prefix = "t"
	}
	f.ID, f.play = prefix+strconv.Itoa(f.number), sc.play
	if f.repeats > 0 {
		f.ID += "r" + strconv.Itoa(f.repeats)
	}
	sc.current, sc.folds = len(sc.folds), append(sc.folds, f)
	sc.weight += 600 + len(f.Name) + len(f.Path) + len(f.outcomes)
}

// scan reads the segments that have been written since the last call.
func (sc *scanner) scan(r *record.Reader) error {
	var buf []byte
	for sc.weight < maxWeight {
		lines, next, err := r.Segment(sc.offset, buf[:0])
		if err != nil || next == sc.offset {
			return err
		}
		at := span{segment: sc.offset}
		for raw := range bytes.Lines(lines) {
			at.from, at.to = at.to, at.to+int32(len(raw)) //nolint:gosec // a segment has at most 64 MB
			if err := sc.line(r, raw, at); err != nil || sc.weight >= maxWeight {
				return err
			}
		}
		buf, sc.offset = lines, next
	}
	return nil
}

// add gives a line to a fold.
func (sc *scanner) add(fold int, at span) *Fold {
	f := &sc.folds[fold]
	f.Lines++
	f.bytes += int(at.to - at.from)
	if n := len(f.spans) - 1; n >= 0 && f.spans[n].segment == at.segment && f.spans[n].to == at.from {
		f.spans[n].to = at.to // snapshots have only spans of earlier segments
	} else {
		f.spans = append(f.spans, at)
		sc.weight += 16
	}
	return f
}

func (sc *scanner) line(r *record.Reader, raw []byte, at span) error {
	if h, ok := record.Skim(raw); ok {
		return sc.result(r, h, raw, at)
	}
	switch { // these can be as many as results
	case bytes.HasPrefix(raw, []byte(`{"type":"notify"`)), bytes.HasPrefix(raw, []byte(`{"type":"changes"`)):
		return nil
	case bytes.HasPrefix(raw, []byte(`{"type":"message","kind":"verbose"`)):
		sc.add(sc.current, at)
		return nil
	}
	line, err := r.ParseAt(at.segment, raw)
	if line == nil || err != nil {
		return err
	}
	sc.report.Line(line)
	switch l := line.(type) {
	case *record.Play:
		sc.play, sc.tasks, sc.places = len(sc.folds), map[uint64]int{}, make(map[string]int, len(l.Hosts))
		for i, h := range l.Hosts {
			sc.places[h] = i
			sc.weight += 16 + len(h)
		}
		sc.begin(Fold{Kind: Play, Name: cmp.Or(l.Name, l.Pattern), At: l.At, Check: l.Check, hosts: l.Hosts, output: true})
	case *record.Task:
		sc.task(l)
	case *record.Outcomes:
		sc.outcomes(l, at)
	case *record.Message:
		f := sc.add(sc.current, at)
		f.Warnings = f.Warnings || l.Kind == "warning" || l.Kind == "deprecation"
		f.output = f.output || l.Kind != "debug"
	case *record.Include: // with the free strategy, other tasks may have started since
		sc.add(cmp.Or(sc.include, sc.current), at)
	case *record.NoHosts:
		sc.add(sc.current, at)
	case *record.Recap:
		sc.play, sc.tasks = -1, nil
		sc.begin(Fold{Kind: Recap, Name: "Recap", At: l.At, output: true})
		sc.add(sc.current, at)
	case *record.End:
		if l.Error != "" {
			sc.play, sc.tasks = -1, nil
			sc.begin(Fold{Kind: Error, Name: "Error", At: l.Ended.Sub(sc.report.Report().Begun).Milliseconds(), output: true})
			sc.add(sc.current, at)
		}
	}
	return nil
}

func (sc *scanner) task(l *record.Task) {
	if sc.play < 0 {
		return
	}
	hosts := sc.folds[sc.play].hosts
	f := Fold{Kind: Task, Name: l.Name, Path: l.Path, Handler: l.Handler, Check: l.Check, At: l.At, task: l, hosts: hosts}
	sc.include = 0
	if i, known := sc.tasks[l.ID]; known {
		if !l.Handler || playbook.Is(l.Action, "meta") { // meta tasks begin once for each host
			sc.current = i
			return
		}
		f.number, f.repeats = sc.folds[i].number, sc.folds[i].repeats+1
	}
	f.outcomes, sc.tasks[l.ID] = bytes.Repeat([]byte{record.None}, len(hosts)), len(sc.folds)
	sc.begin(f)
}

func (sc *scanner) outcomes(l *record.Outcomes, at span) {
	i, ok := sc.tasks[l.Task]
	if !ok {
		return
	}
	f := sc.add(i, at)
	f.Wall += l.Wall
	if f.task.Include {
		sc.include = i
	}
	for i := range min(len(l.Outcomes), len(f.outcomes)) {
		if c := l.Outcomes[i]; c != record.None {
			f.outcomes[i] = c
		}
	}
	for _, items := range l.Items {
		for i := range len(items) {
			f.items[items[i]&127] = true
		}
	}
}

func (sc *scanner) result(r *record.Reader, h record.Head, raw []byte, at span) error {
	i, ok := sc.tasks[h.Task]
	if !ok {
		i = sc.current
	}
	f := sc.add(i, at)
	sc.results, sc.bytes = sc.results+1, sc.bytes+len(raw)
	final, item := len(h.Kind) == 0, string(h.Kind) == "item"
	if place, ok := sc.places[string(h.Host)]; ok && final && place < len(f.outcomes) {
		f.outcomes[place] = h.Outcome
	} else if item {
		f.items[h.Outcome&127] = true
	}
	if !f.output && h.Outcome != record.Skipped {
		f.output = sc.adhoc || f.task != nil && playbook.Is(f.task.Action, "debug")
	}
	if !f.Warnings && bytes.Contains(raw, []byte(`[{"msg":`)) {
		f.Warnings = bytes.Contains(raw, []byte(`"warnings":[{"msg":`)) || bytes.Contains(raw, []byte(`"deprecations":[{"msg":`))
	}
	// The report needs the messages of failures. It gets changes from the outcomes.
	failed := (final || item) && (h.Outcome == record.Failed || h.Outcome == record.Unreachable)
	if failed || h.Outcome == record.Skipped && bytes.Contains(raw, []byte(`"not_evaluated":true`)) {
		line, err := r.ParseAt(at.segment, raw)
		if err != nil {
			return err
		}
		sc.report.Line(line)
	} else if final && f.task != nil && f.task.Loop { // it forgets the failed items of this host
		sc.report.Line(&record.Result{Task: h.Task, Host: string(h.Host), Outcome: string(rune(record.OK))})
	}
	return nil
}

func (sc *scanner) snapshot(s *record.Summary) *Log {
	l := &Log{Summary: s, Folds: slices.Clone(sc.folds), Cut: sc.weight >= maxWeight, results: sc.results, bytes: sc.bytes}
	report := sc.report.Report()
	l.Paths = PathsOf(report)
	if s.State == record.StateRunning {
		for i := range l.Folds {
			l.Folds[i].outcomes = slices.Clone(l.Folds[i].outcomes)
		}
		return l
	}
	rescues := RescuesOf(report)
	for _, f := range l.Folds {
		for i, c := range f.outcomes {
			if c == record.Failed && rescues[Failure{f.number, f.hosts[i]}] {
				f.outcomes[i] = Rescued
			}
		}
	}
	l.Report, report.Summary, report.Cut = report, s, report.Cut || l.Cut
	for _, t := range report.Tasks {
		if n := bytes.Count(t.Outcomes, []byte{record.Changed}); n > 0 {
			f := &record.Finding{Task: t.Name, Number: t.Number, Path: t.Path, State: record.StateChanged, Hosts: make([]string, 0, n)}
			for host, c := range t.ByHost {
				if c == record.Changed {
					f.Hosts = append(f.Hosts, host)
				}
			}
			report.Changed, report.Weight = append(report.Changed, f), report.Weight+16*n
		}
	}
	return l
}

// Failure names the result of a task, by its number, on a host.
type Failure struct {
	Task int
	Host string
}

// RescuesOf finds the failures that were rescued, once the run has ended. A record has only their
// number for each host. They are its first ones, because a host leaves the run after any other.
func RescuesOf(r *record.Report) map[Failure]bool {
	if r.End == nil {
		return nil
	}
	left, rescues := map[string]int{}, map[Failure]bool{}
	for _, h := range r.End.Hosts {
		left[h.Host] = h.Rescued
	}
	for _, t := range r.Tasks {
		for host, c := range t.ByHost {
			if c == record.Failed && left[host] > 0 {
				left[host]--
				rescues[Failure{t.Number, host}] = true
			}
		}
	}
	return rescues
}
