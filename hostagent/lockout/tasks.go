package lockout

import (
	"bufio"
	"cmp"
	"crypto/rand"
	"encoding/json"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"volant/hostagent/lockout/gate"
	"volant/wire"
)

// tasksFile in a guard's directory has a taskNote in each line. The login user's agent writes it.
const (
	tasksFile     = "tasks"
	maxTasksBytes = 64 << 20
)

// taskNote has what a sub-task did that no undo store knows. It replaces an earlier one with its ID.
type taskNote struct {
	ID      string        `json:"id"`
	Task    string        `json:"task,omitempty"`
	Changes []wire.Change `json:"changes,omitempty"`
}

// NoteTask notes for the verdict that a sub-task of an armed run starts. The caller calls end with its outcome.
func NoteTask(t *wire.Task) (end func(*wire.Outcome)) {
	dir := gate.Dir(t.Undo.Guard)
	if dir == "" || !exists(filepath.Join(dir, gate.Open)) {
		return func(*wire.Outcome) {}
	}
	f, err := os.OpenFile(filepath.Join(dir, tasksFile), os.O_WRONLY|os.O_APPEND, 0)
	if err != nil { // the run has changed its login user
		return func(*wire.Outcome) {}
	}
	module := t.Module[strings.LastIndexByte(t.Module, '.')+1:]
	note := taskNote{ID: rand.Text(), Task: t.Undo.Task, Changes: []wire.Change{{
		Kind: wire.ChangeProgram, Name: module, Reversal: wire.ReversalNone, Note: "the task did not end, so its effects are not all known",
	}}}
	_ = json.NewEncoder(f).Encode(note) // on a full disk, the undo store reports that it is incomplete
	_ = f.Sync()
	return func(out *wire.Outcome) {
		defer f.Close() //nolint:errcheck // as above
		if out.Fault != nil && out.Fault.Started {
			return
		}
		note.Changes = nil
		acted := module == "raw" || out.Result.Dict != nil && (out.Result.Bool("changed") || out.Result.Bool("failed"))
		if out.Changes != nil && acted {
			note.Changes = slices.DeleteFunc(slices.Clone(out.Changes.List), func(c wire.Change) bool {
				return c.Kind != wire.ChangeProgram && c.Kind != wire.ChangeExternal
			})
		}
		_ = json.NewEncoder(f).Encode(note)
	}
}

// irreversibleTasks returns what the run did that no store can undo.
func (g *guard) irreversibleTasks() []wire.UndoItem {
	f, err := os.Open(g.file(tasksFile))
	if err != nil {
		return nil
	}
	defer f.Close() //nolint:errcheck // only read
	return irreversible(f)
}

// firewallPrograms are the modules and commands that change only the firewall's files and live
// rules. A revert restores both, so none of their effects remains.
var firewallPrograms = []string{"ufw", "firewalld", "firewall-cmd", "iptables", "ip6tables", "nft"}

// irreversible returns the steps of the run that cannot be undone.
func irreversible(r io.Reader) (items []wire.UndoItem) {
	var notes []taskNote
	places := map[string]int{}
	lines := bufio.NewScanner(io.LimitReader(r, maxTasksBytes))
	for lines.Buffer(nil, maxTasksBytes); lines.Scan(); {
		var n taskNote
		if json.Unmarshal(lines.Bytes(), &n) != nil { // a crash left the line incomplete
			continue
		}
		if i, ok := places[n.ID]; ok {
			notes[i] = n
		} else {
			places[n.ID], notes = len(notes), append(notes, n)
		}
	}
	for _, n := range notes {
		for _, c := range n.Changes {
			if c.Kind == wire.ChangeProgram && slices.Contains(firewallPrograms, c.Name[strings.LastIndexByte(c.Name, '.')+1:]) {
				continue
			}
			items = append(items, wire.UndoItem{Change: c, Task: n.Task, Status: wire.UndoNotReversed, Reason: cmp.Or(c.Note, "it cannot be reversed")})
		}
	}
	return items
}
