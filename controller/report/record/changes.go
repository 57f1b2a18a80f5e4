package record

import (
	"encoding/json"
	"slices"
	"strings"
	"sync"

	"lukechampine.com/blake3"

	"volant/wire"
)

const (
	maxChangeName = 4096 // PATH_MAX
	maxChangeText = 500
	// maxChangeBytes bounds the texts of one Changes line.
	maxChangeBytes = 1 << 20
	// maxSets bounds the lists of changes that a recorder remembers.
	maxSets = 50_000
)

var changeKinds = map[wire.ChangeKind]bool{
	wire.ChangeFile: true, wire.ChangeUnit: true, wire.ChangeRestart: true, wire.ChangeReload: true, wire.ChangeSysctl: true,
	wire.ChangeMount: true, wire.ChangeHostname: true, wire.ChangeCrontab: true, wire.ChangeUser: true, wire.ChangeGroup: true,
	wire.ChangePassword: true, wire.ChangePackage: true, wire.ChangeProgram: true, wire.ChangeExternal: true,
	wire.ChangeCheckout: true, wire.ChangeSELinux: true, wire.ChangeFirewalld: true,
}

// transparent are the actions that change nothing on a host, or whose changes the host's store has before they are made.
var transparent = strings.Fields(`add_host assert async_status debug fail fetch find gather_facts getent group_by include_role include_tasks include_vars meta
	pause ping set_fact set_stats setup slurp stat validate_argument_spec wait_for wait_for_connection
	assemble authorized_key blockinfile copy cron file group hostname known_hosts lineinfile mount replace service sysctl systemd systemd_service
	tempfile template user ` + wire.UndoModule)

// Opaque reports whether an action may have effects that only its result shows, as commands and Python modules do.
func Opaque(action string) bool {
	for _, collection := range []string{"ansible.builtin.", "ansible.legacy.", "ansible.posix."} {
		action = strings.TrimPrefix(action, collection)
	}
	return !slices.Contains(transparent, action) && !strings.HasSuffix(action, "_facts") && !strings.HasSuffix(action, "_info")
}

// validDetail drops a detail that no agent of this release sends.
func validDetail(d wire.UndoDetail) wire.UndoDetail {
	switch d {
	case wire.DetailHoldsKept, wire.DetailPackageRecords, wire.DetailWouldStop, wire.DetailNoUndoData:
		return d
	}
	return ""
}

// validChange replaces an unknown kind or reversal by one that promises nothing.
func validChange(c wire.Change) wire.Change {
	if !changeKinds[c.Kind] {
		c.Kind, c.Reversal, c.Note = wire.ChangeExternal, wire.ReversalNone, "the agent reported an unknown kind of change"
	}
	if c.Reversal != wire.ReversalExact && c.Reversal != wire.ReversalCounter || c.Kind == wire.ChangeProgram || c.Kind == wire.ChangeExternal {
		c.Reversal = wire.ReversalNone
	}
	return c
}

// Change returns a change that hosts reported as a record may keep it: valid, bounded and without secrets.
func (s *Secrets) Change(c wire.Change, hosts ...string) wire.Change {
	s, c = s.of(hosts...), validChange(c)
	c.Name = s.keptTo(c.Name, maxChangeName)
	c.Before, c.After = s.HideReplaced(c.Before, c.After)
	c.Before, c.After, c.Note = s.keptTo(c.Before, maxChangeText), s.keptTo(c.After, maxChangeText), s.keptTo(c.Note, maxChangeText)
	return c
}

// Fold returns one change for two successive ones of a resource. If either has no values, as that
// of a hidden task, the result has none: one empty side would mean that the resource is absent.
func Fold(first, next wire.Change) wire.Change {
	if (first.Before == "" && first.After == "") || (next.Before == "" && next.After == "") {
		first.Before, first.After = "", ""
	} else {
		first.After = next.After
	}
	return first
}

// command returns a bounded command line without the known secrets, and without the values that
// stand in the place of a password.
func (s *Secrets) command(line string) string {
	if line == "" {
		return ""
	}

	mask := Masked{whole: true}
	return clipTo(mask.text(s.kept(line), true), maxChangeText)
}

// Bound validates the changes and limits their number and size. Reversible ones are omitted first,
// since the host's store has them.
func (l *Changes) Bound() {
	count, size := 0, 0
	keep := make([]bool, len(l.Changes))
	for _, reversible := range []bool{false, true} {
		for i := range l.Changes {
			c := &l.Changes[i]
			*c = validChange(*c)
			if (c.Reversal != wire.ReversalNone) != reversible {
				continue
			}
			n := min(len(c.Name), maxChangeName) + min(len(c.Before)+len(c.After)+len(c.Note), 3*maxChangeText)
			if keep[i] = count < wire.MaxChanges && size+n <= maxChangeBytes; keep[i] {
				count, size = count+1, size+n
			}
		}
	}
	l.Omitted = min(max(l.Omitted, 0), 1<<30)
	if count == len(l.Changes) {
		return
	}
	kept := make([]wire.Change, 0, count)
	for i, c := range l.Changes {
		if keep[i] {
			kept = append(kept, c)
		}
	}
	l.Changes, l.Omitted = kept, l.Omitted+len(l.Changes)-count
}

// clip bounds a line that may come from elsewhere. It leaves one of Recorder.Changes as it is.
func (l *Changes) clip() {
	const mark = 32 // that the recorder appends to a text that it clipped
	l.Bound()
	l.User, l.NotUndoable = clipTo(l.User, maxChangeText+mark), clipTo(l.NotUndoable, maxChangeText)
	l.Command = clipTo(l.Command, maxChangeText+mark)
	for i := range l.Changes {
		c := &l.Changes[i]
		c.Name = clipTo(c.Name, maxChangeName+mark)
		c.Before, c.After, c.Note = clipTo(c.Before, maxChangeText+mark), clipTo(c.After, maxChangeText+mark), clipTo(c.Note, maxChangeText+mark)
	}
}

// changeSets numbers the lists of changes that a record has.
type changeSets struct {
	mu      sync.Mutex // held until the line is written, so that a list precedes references to it
	numbers map[[32]byte]int
	last    int
}

// Changes sanitizes l in place and writes it. owner is the host of the task.
func (r *Recorder) Changes(l *Changes, owner string) {
	l.Bound()
	secrets := r.Secrets.of(l.Host, owner)
	l.User = secrets.keptTo(l.User, maxChangeText)
	if l.Private {
		l.Command = ""
	}
	l.Command = secrets.command(l.Command)
	for i, c := range l.Changes {
		if l.Private {
			c = c.Unnamed()
		}
		l.Changes[i] = secrets.Change(c)
	}
	line := *l
	if len(l.Changes) > 0 {
		text, _ := json.Marshal(l.Changes) // strings and booleans
		sum := blake3.Sum256(text)
		sets := &r.sets
		sets.mu.Lock()
		defer sets.mu.Unlock()
		if line.Set = sets.numbers[sum]; line.Set != 0 {
			line.Changes = nil
		} else {
			if sets.numbers == nil || len(sets.numbers) >= maxSets {
				sets.numbers = map[[32]byte]int{}
			}
			sets.last++
			line.Set, sets.numbers[sum] = sets.last, sets.last
		}
	}
	r.Line(&line)
}

// NextChange is Next for readers of changes and their reversal. It skips the other lines without
// parsing them.
func (r *Reader) NextChange() (Line, error) {
	return r.nextOf(typeRun, typeHosts, typePlay, typeTask, typeLogins, typeChanges, typeUndone, typeLockout, typeEnd)
}
