package record

import (
	"cmp"
	"encoding/json"
	"slices"
	"strings"

	"volant/controller/project/lang/playbook"
	"volant/controller/report/events"
	"volant/internal/py/value"
)

// Detail is what a task did on hosts where it did the same.
type Detail struct {
	Task    *TaskReport
	Item    string // what the item of a loop is called, "" outside loops
	Outcome byte
	Message string
	Command string // that failed, where a module told it
	Diff    string // as the terminal shows differences
	// Result is the whole recorded result and Body its text for a page, where one host was asked for.
	Result   json.RawMessage
	Body     string
	Warnings []string
	By       *events.Cause // who had changed it before, where check mode would change it back
	Hosts    []string
}

// maxDetail bounds the texts of a Detail.
const maxDetail = 256 << 10

// TaskDetails returns the results of a task, by its number in the report. Hosts with the same result
// are grouped, the largest group first. Hosts on which it had nothing to do appear only in the report.
func (d Dir) TaskDetails(id string, number int) (*Report, []*Detail, error) {
	found := map[string]*Detail{}
	var out []*Detail
	r, err := d.Each(id, func(t *TaskReport, l *Result) {
		if t.Number != number || !l.shown() {
			return
		}
		it := detailOf(t, l)
		key := it.Item + "\x00" + string(it.Outcome) + it.Message + "\x00" + it.Command
		if it.By != nil {
			key += "\x00" + it.By.Who + "\x00" + it.By.Command
		}
		if len(l.Host) >= 3 { // what differs by the host's name alone is the same
			key = strings.ReplaceAll(key, l.Host, "HOST")
		}
		key += "\x00" + it.Diff // a diff is shown only for the hosts that have it
		if had := found[key]; had != nil {
			had.Hosts = append(had.Hosts, l.Host)
			return
		}
		found[key] = it
		out = append(out, it)
	})
	slices.SortStableFunc(out, func(a, b *Detail) int {
		return cmp.Or(cmp.Compare(rank(b.Outcome), rank(a.Outcome)), cmp.Compare(len(b.Hosts), len(a.Hosts)))
	})
	return r, out, err
}

// Diffs returns the diffs of all results of a run by host, whatever their outcome.
func (d Dir) Diffs(id string) (map[string]string, error) {
	diffs := map[string]string{}
	_, err := d.Each(id, func(t *TaskReport, l *Result) {
		if l.shown() {
			diffs[l.Host] = bounded(diffs[l.Host] + detailOf(t, l).Diff)
		}
	})
	return diffs, err
}

// HostDetails tells what happened on a host, in order.
func (d Dir) HostDetails(id, host string) (*Report, []*Detail, error) {
	var out []*Detail
	r, err := d.Each(id, func(t *TaskReport, l *Result) {
		if l.Host != host || !l.shown() {
			return
		}
		it := detailOf(t, l)
		if v, ok := decode(l.Result).(*value.Dict); ok {
			it.Result, it.Body = l.Result, bounded(Printable(events.Dump(v, 2, true)))
		}
		out = append(out, it)
	})
	return r, out, err
}

// shown reports whether pages show a result: that of a task or an item, but not an attempt that others
// follow. A loop's own result only repeats those of its items.
func (l *Result) shown() bool {
	return l.Outcome != "" && (l.Kind == "" || l.Kind == kindItem)
}

func detailOf(t *TaskReport, l *Result) *Detail {
	v, ok := decode(l.Result).(*value.Dict)
	it := &Detail{Task: t, Outcome: l.Outcome[0], Message: delegateNote(t, l) + messageOf(l, v), Hosts: []string{l.Host}}
	if ok {
		if playbook.Is(t.Action, "debug") && (it.Outcome == OK || it.Outcome == Changed) {
			it.Message = Printable(abridge(events.DebugText(v), maxText))
		}
		if diff := v.Lookup("diff"); diff != nil {
			it.Diff = bounded(Printable(events.DiffText(diff)))
		}
		if it.Outcome == Failed || it.Outcome == Ignored {
			it.Command = bounded(Printable(commandOf(v.Lookup("cmd"))))
		}
		if l.Kind == kindItem {
			label := v.Lookup("_ansible_item_label")
			if label == nil {
				label = v.Lookup("item")
			}
			it.Item = Cell(bounded(value.Str(label)))
		}
	}
	if by := l.ChangedBy; by != nil {
		it.By = &events.Cause{Who: Cell(clip(by.Who)), At: by.At, Command: Cell(clip(by.Command)), Guess: by.Guess}
	}
	for _, w := range l.Warnings {
		it.Warnings = append(it.Warnings, Printable(w.Msg))
	}
	return it
}

// commandOf returns a command as it would be typed, except for quoting.
func commandOf(cmd any) string {
	list, ok := cmd.(*value.List)
	if !ok {
		text, _ := value.Text(cmd)
		return text
	}
	words := make([]string, len(list.Items))
	for i, w := range list.Items {
		words[i] = value.Str(w)
	}
	return strings.Join(words, " ")
}

// Headline is a message of MessageOf in one line. For a failed command it adds the last line of the
// output, and for a list its first item.
func Headline(message string) string {
	first, rest, _ := strings.Cut(strings.TrimSpace(message), "\n")
	if rest = strings.TrimSpace(rest); rest != "" && strings.Contains(first, "non-zero return code") {
		first += ": " + strings.TrimSpace(rest[strings.LastIndexByte(rest, '\n')+1:])
	} else if item, isList := strings.CutPrefix(rest, "- "); isList && strings.HasSuffix(first, ":") {
		item, _, _ = strings.Cut(item, "\n")
		first += " " + item
	}
	return first
}

func bounded(s string) string { return abridge(s, maxDetail) }

// rank orders outcomes by severity.
func rank(c byte) int { return strings.IndexByte(" s.ciuf", c) }
