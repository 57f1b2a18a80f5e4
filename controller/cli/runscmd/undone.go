package runscmd

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"volant/controller/change/summary"
	"volant/controller/report/record"
)

// undoCommand is record.Run.Command of volant undo.
const undoCommand = "undo"

// maxLaterRuns bounds the records that are searched for the undos of a run.
const maxLaterRuns = 2000

// laterUndo is an undo of a run, with its hosts counted by result.
type laterUndo struct {
	Run   string                   `json:"run"`
	Hosts map[record.UndoState]int `json:"hosts"`

	// ReversedBy is the undo of this undo that has brought changes of the run back.
	ReversedBy string `json:"reversed_by,omitempty"`

	untouched int // the partly undone hosts on which nothing was reversed
}

func stateText(s record.UndoState) string {
	return record.Cell(strings.ReplaceAll(string(s), "_", " "))
}

func (u laterUndo) String() string {
	var counts []string
	for _, state := range slices.Sorted(maps.Keys(u.Hosts)) {
		count := u.Hosts[state]
		if state == record.HostPartlyUndone {
			count -= u.untouched
		}
		if count > 0 {
			counts = append(counts, fmt.Sprintf("%d %s", count, stateText(state)))
		}
	}
	if u.untouched > 0 {
		counts = append(counts, fmt.Sprintf("%d not undone", u.untouched))
	}
	text := fmt.Sprintf("%s (%s)", record.Cell(u.Run), strings.Join(counts, ", "))
	if u.ReversedBy != "" {
		text += ", but " + record.Cell(u.ReversedBy) + " has brought changes back"
	}
	return text
}

// stands reports whether the undo has restored something, and was not reversed.
func (u laterUndo) stands() bool {
	return u.ReversedBy == "" && u.Hosts[record.HostUndone]+u.Hosts[record.HostPartlyUndone] > u.untouched
}

// undosOf finds the undos of a run, oldest first, without previews.
func undosOf(dir record.Dir, id string) (undos []laterUndo) {
	ids, _ := dir.IDs() // the caller has just read the directory
	ids = slices.DeleteFunc(ids, func(other string) bool { return other <= id })
	slices.Reverse(ids)
	for _, other := range ids[:min(len(ids), maxLaterRuns)] {
		if s, err := dir.Outline(other); err == nil && !mayUndo(s, id) {
			continue
		}
		if hosts, untouched := undoneHosts(dir.Path(other), id, false); len(hosts) > 0 {
			u := laterUndo{Run: other, Hosts: hosts, untouched: untouched}
			for _, again := range undosOf(dir, other) { // it ends, since these are later still
				if again.stands() {
					u.ReversedBy = again.Run
				}
			}
			undos = append(undos, u)
		}
	}
	return undos
}

// mayUndo reports whether the outline of a run allows that it is an undo of the run id.
func mayUndo(s *record.Summary, id string) bool {
	return s.Command == undoCommand && (s.Hosts == nil || (!s.Check && s.Pattern == id))
}

// undoResult returns the record.UndoResult of an undo or its preview.
func undoResult(s *record.Summary) (state record.UndoState, reversedNothing bool) {
	if !s.State.Bad() {
		return "", false
	}

	hosts, untouched := undoneHosts(s.Path, s.Pattern, true)
	state = record.UndoResult(s.State, slices.Collect(maps.Keys(hosts)))
	return state, state == record.HostPartlyUndone && len(hosts) == 1 && hosts[state] == untouched
}

// undoneHosts counts the results of undoing run id in a record. Of other commands it reads only the
// first line, and it ignores damage. For untouched, see laterUndo.
func undoneHosts(path, id string, previews bool) (hosts map[record.UndoState]int, untouched int) {
	r, err := record.Open(path)
	if err != nil {
		return nil, 0
	}
	defer r.Close() //nolint:errcheck // only read
	hosts = map[record.UndoState]int{}
	for line, err := r.NextChange(); line != nil && err == nil; line, err = r.NextChange() {
		switch l := line.(type) {
		case *record.Run:
			if l.Command != undoCommand {
				return nil, 0
			}
		case *record.Hosts:
			if l.Check && !previews {
				return nil, 0
			}
		case *record.Undone:
			if l.Run != id {
				return nil, 0
			}
			hosts[l.State]++
			if summary.ReversedNothing(l) {
				untouched++
			}
		}
	}
	return hosts, untouched
}

// printUndone writes the results of an undo: hosts with the same result together.
func printUndone(b *strings.Builder, results []*record.Undone, check, all bool) {
	type result struct{ state, details string }
	var order []result
	hosts := map[result][]string{}
	for _, u := range results {
		key := result{summary.State(u, check), summary.Text(u, summary.Style{Check: check, All: all, Indent: "      ", Format: "%s: %s"})}
		if hosts[key] == nil {
			order = append(order, key)
		}
		hosts[key] = append(hosts[key], u.Host)
	}
	if len(order) > 0 && check {
		fmt.Fprintf(b, "\nPREVIEW OF THE UNDO OF %s\n", record.Cell(results[0].Run))
	} else if len(order) > 0 {
		fmt.Fprintf(b, "\nUNDO OF %s\n", record.Cell(results[0].Run))
	}
	for i, names := range summary.Batches(results) {
		fmt.Fprintf(b, "  batch %d: %s\n", i+1, someHosts(names))
	}
	for _, key := range order {
		fmt.Fprintf(b, "  %s on %s\n%s", record.Cell(key.state), someHosts(hosts[key]), key.details)
	}
}
