package lockout

import (
	"cmp"
	"log/slog"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"volant/internal/py/shlex"
	"volant/internal/shorten"
	"volant/wire"
)

// maxNameBytes bounds each list of names in a verdict. JSON may take six times as much.
const maxNameBytes = 4 << 10

// outcome is what a revert did. That of the first stage is stored while the guard waits.
type outcome struct {
	// Items has the changes of one resource in reverse order.
	Items []wire.UndoItem `json:"items,omitempty"`
	// Rules are those of the firewall that it removed, and records of failed logins.
	Rules []string `json:"rules,omitempty"`
	// Omitted is guard.omitted. For the other fields, see wire.LockoutVerdict.
	Omitted    int      `json:"omitted,omitempty"`
	Down       []string `json:"down,omitempty"`
	Saved      bool     `json:"saved,omitempty"`
	AccessOnly bool     `json:"access_only,omitempty"`
	LeftAlone  bool     `json:"-"`
	// Time is when the first stage ended. It is zero unless the outcome was stored.
	Time time.Time `json:"time,omitzero"`
}

// after adds what an earlier step has restored. What failed there has been tried again.
func (o *outcome) after(earlier *outcome) *outcome {
	restored := slices.DeleteFunc(slices.Clone(earlier.Items), func(it wire.UndoItem) bool { return it.Status != wire.UndoRestored })
	o.Items = append(restored, o.Items...)
	for _, rule := range earlier.Rules {
		if !slices.Contains(o.Rules, rule) {
			o.Rules = append(o.Rules, rule)
		}
	}
	return o
}

// removed names the files, accounts, packages and firewall rules that the revert removed. A
// directory stands for its entries.
func (o *outcome) removed() (names []string) {
	type key struct {
		kind wire.ChangeKind
		name string
	}
	type history struct{ created, left, private bool }

	kinds := []wire.ChangeKind{wire.ChangeFile, wire.ChangeCrontab, wire.ChangeUser, wire.ChangeGroup, wire.ChangePackage}
	all := map[key]*history{}
	var keys []key
	for _, it := range o.Items {
		k := key{it.Change.Kind, it.Change.Name}
		if all[k] == nil {
			all[k] = &history{left: it.Change.After != ""}
			keys = append(keys, k)
		}
		all[k].created = it.Change.Before == "" && succeeded(it)
		all[k].private = all[k].private || it.Private
	}

	isRemoved := func(k key) bool {
		return all[k] != nil && all[k].created && all[k].left && slices.Contains(kinds, k.kind)
	}
	slices.SortFunc(keys, func(a, b key) int {
		return cmp.Or(cmp.Compare(slices.Index(kinds, a.kind), slices.Index(kinds, b.kind)), cmp.Compare(a.name, b.name))
	})
	for _, k := range keys {
		switch {
		case !isRemoved(k), k.kind == wire.ChangeFile && isRemoved(key{k.kind, filepath.Dir(k.name)}):
		case all[k].private:
			names = append(names, "a "+string(k.kind)+" of a task with no_log")
		case k.kind == wire.ChangeFile:
			names = append(names, k.name)
		default:
			names = append(names, string(k.kind)+" "+k.name)
		}
	}
	return append(names, o.Rules...)
}

// reportedItems returns the items of a verdict. A file that stays is there once for each reason,
// however often the run changed it. The agent's working files come and go, which is no conflict.
func (g *guard) reportedItems(o *outcome) (items []wire.UndoItem) {
	type key struct{ name, reason string }
	seen := map[key]bool{}
	for _, it := range o.Items {
		if it.Change.Kind == wire.ChangeFile && it.Change.Name != "" && remains(it) {
			k := key{it.Change.Name, it.Reason}
			if seen[k] || (it.Status == wire.UndoConflict && g.isWorkingFile(k.name)) {
				continue
			}
			seen[k] = true
		}
		items = append(items, it)
	}
	return items
}

// isWorkingFile reports whether the login's agent keeps a file only for a session or a task.
func (g *guard) isWorkingFile(name string) bool {
	inJournal := strings.HasPrefix(name, g.Home+"/journal/") && filepath.Ext(name) == ".journal"
	return g.Home != "" && (inJournal || strings.HasPrefix(name, g.Home+"/staging/"))
}

// fitting returns the first names, as many as a verdict has room for.
func fitting(names []string) (list []string) {
	size := 0
	for _, name := range names {
		name = shorten.Text(name, maxText, "")
		size += len(name) + 1
		if size > maxNameBytes {
			break
		}
		list = append(list, name)
	}
	return list
}

// public returns an item without what a task with no_log hides.
func public(it wire.UndoItem) wire.UndoItem {
	if !it.Private {
		return it
	}

	it.Change = it.Change.Unnamed()
	if it.Reason != "" {
		it.Reason, it.Detail = "the task has no_log", ""
	}
	return it
}

// logOutcome writes the verdict to the journal, with the names that it has no room for. The summary
// is first, because the journal drops what exceeds its rate limit.
func (g *guard) logOutcome(log *slog.Logger, o *outcome, v *wire.LockoutVerdict) {
	options := " --limit " + shlex.Quote(g.Host)
	if g.Server != "" {
		options += " --on " + shlex.Quote(g.Server)
	}
	switch {
	case o.LeftAlone:
		log.Error("Restored only access; newer data stops the undo of the rest", "run", g.Run, "command", "volant undo "+g.Run+options+" --override")
	case o.AccessOnly:
		log.Warn("Restored only access, and a new login succeeded; the rest stays", "run", g.Run, "command", "volant undo "+g.Run+options)
	default:
		log.Warn("Reverted the run", "run", g.Run, "remaining", v.Remaining)
	}
	if o.Saved {
		log.Warn("The revert can be reversed", "command", "volant undo "+g.Run+wire.RevertSuffix+options)
	}
	if len(o.Down) > 0 {
		log.Error("Services are down", "services", strings.Join(o.Down, " "))
	}

	for _, it := range g.reportedItems(o) {
		if it := public(it); remains(it) {
			log.Warn("Not reverted", "kind", it.Change.Kind, "name", it.Change.Name, "status", it.Status, "reason", it.Reason)
		} else if unsaved(it) {
			log.Warn("Reverted without saving", "name", it.Change.Name, "reason", it.Reason)
		} else if it.Action == wire.UndoOverwritten {
			log.Warn("Saved and replaced a later edit", "name", it.Change.Name)
		}
	}
	for _, name := range o.removed() {
		log.Warn("Removed", "name", name)
	}
}
