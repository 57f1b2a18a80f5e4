package record

import (
	"slices"

	"volant/internal/pathgroup"
	"volant/wire"
)

// maxOmittedIn bounds Undone.OmittedIn.
const maxOmittedIn = 200

// NoUndoData begins the reason of an item with wire.DetailNoUndoData.
const NoUndoData = "the host has no undo data of this change"

// UndoData is the name of an external item that stands for changes whose undo data is missing.
const UndoData = "undo data"

// UndoCauses has all causes, in the order of the manual.
var UndoCauses = []wire.UndoCause{
	wire.CauseChangedSince, wire.CauseIrreversible, wire.CauseDependency, wire.CauseNewerData, wire.CauseCredential,
}

// Succeeded reports whether a change is as it was before the run.
func Succeeded(it wire.UndoItem) bool {
	return it.Status == wire.UndoRestored || it.Status == wire.UndoUnchanged
}

// Harmless reports whether an item is a leftover with which its host still counts as undone.
func Harmless(it wire.UndoItem) bool { return it.Harmless && it.Status == wire.UndoNotReversed }

// Unknown reports whether an item is a command or module whose effects are unknown.
func Unknown(it wire.UndoItem) bool {
	return it.Change.Kind == wire.ChangeProgram && it.Status == wire.UndoNotReversed && !it.Harmless
}

// Effect reports whether an item is an effect that stays and stops no undo: that of a command, an
// HTTP request or a reboot.
func Effect(it wire.UndoItem) bool {
	isEvent := it.Change.Kind == wire.ChangeExternal && it.Status == wire.UndoNotReversed && !it.Harmless
	return Unknown(it) || (isEvent && it.Cause == "" && it.Action == "")
}

// Classify sets ChangesRemain and UnknownEffects from the items. The lines of 0.3.0 lack both.
func (l *Undone) Classify() {
	hasObstacle := l.Incomplete() && l.Reason != "" && !l.Unverified && !l.Unhealthy
	l.ChangesRemain = l.ChangesRemain || hasObstacle || l.State == HostLeftAlone || l.State == HostNotUndoable
	for _, it := range l.Items {
		if Effect(it) {
			l.UnknownEffects = true
		} else if !Succeeded(it) && !Harmless(it) {
			l.ChangesRemain = true
		}
	}
}

// Departed reports whether the host is gone, so that there is nothing to undo.
func (l *Undone) Departed() bool { return l.State == HostDeparted }

// Incomplete reports whether the host is present and not fully undone.
func (l *Undone) Incomplete() bool { return l.State != HostUndone && !l.Departed() }

// Refused reports whether the host was left alone for a cause.
func (l *Undone) Refused() bool { return l.State == HostLeftAlone && len(l.Causes) > 0 }

// Stops reports whether an item is a reason why the host was left alone.
func (l *Undone) Stops(it wire.UndoItem) bool {
	return slices.Contains(l.Causes, it.Cause) && it.Action != wire.UndoKept
}

// Done returns the items, unless they only say what an override would do.
func (l *Undone) Done() []wire.UndoItem {
	if len(l.Causes) > 0 {
		return nil
	}
	return l.Items
}

// Exact reports whether the whole run was reversed on the host, or in a preview would be, without
// cutting off a client.
func (l *Undone) Exact() bool { return l.State == HostUndone && !l.Mixed() }

// CutsOffClients reports whether the undo closes a port that a machine outside the undo uses, or
// a local one that was opened to other machines.
func (l *Undone) CutsOffClients() bool {
	return slices.ContainsFunc(l.Ports, func(p wire.UndoPort) bool { return len(p.Clients) > 0 || p.WasLocal })
}

// HasEffects reports whether the effects of commands or requests stay on the host.
func (l *Undone) HasEffects() bool { return l.UnknownEffects || slices.ContainsFunc(l.Items, Effect) }

// Mixed reports whether the undo of a host needs consent: effects stay, or it cuts off clients.
func (l *Undone) Mixed() bool {
	if l.State == HostLeftAlone {
		return !l.Refused()
	}
	return l.State != HostNotUndoable && (l.HasEffects() || l.CutsOffClients())
}

// UndoResult combines the results of the hosts of an undo that ended in state. It returns "" if
// that state says it all: the undo succeeded, failed on a host or did not finish.
func UndoResult(state State, hosts []UndoState) UndoState {
	incomplete := state == StateFailed || state == StateSomeFailed
	has := func(s UndoState) bool { return slices.Contains(hosts, s) }
	untouched := has(HostLeftAlone) || has(HostNotUndoable)

	switch {
	case !incomplete, has(HostUndoFailed):
		return ""
	case has(HostPartlyUndone), has(HostConflict), has(HostUndone) && untouched:
		return HostPartlyUndone
	case has(HostLeftAlone):
		return HostLeftAlone
	case has(HostNotUndoable):
		return HostNotUndoable
	}
	return ""
}

// Cover adds the directories of omitted files to OmittedIn.
func (l *Undone) Cover(files []string) {
	paths := slices.Clone(l.OmittedIn)
	for _, g := range pathgroup.Of(files, 0) {
		paths = append(paths, g.Path)
	}
	slices.Sort(paths)
	l.OmittedIn = slices.Compact(paths)
	if len(l.OmittedIn) > maxOmittedIn {
		l.OmittedIn = []string{"/"}
	}
}

// Undone writes l with bounded texts and without secrets. Of too many items, files that were restored
// or are harmless are omitted first. It does not change l.
func (r *Recorder) Undone(l *Undone) {
	secrets, line := r.Secrets.of(l.Host), *l
	line.Reason, line.Items, line.OmittedIn = secrets.kept(l.Reason), nil, nil
	for _, dir := range l.OmittedIn {
		line.OmittedIn = append(line.OmittedIn, secrets.keptTo(dir, maxChangeName))
	}
	line.Commands = nil
	for _, c := range l.Commands { // they come from a record, so they are bounded
		line.Commands = append(line.Commands, UndoneCommand{Task: secrets.keptTo(c.Task, maxChangeText), Program: secrets.Hide(c.Program), Text: secrets.Hide(c.Text)})
	}
	line.Ports = nil
	for _, port := range l.Ports {
		kept := wire.UndoPort{Address: secrets.keptTo(port.Address, maxChangeText), WasLocal: port.WasLocal}
		for _, client := range port.Clients {
			kept.Clients = append(kept.Clients, secrets.keptTo(client, maxChangeText))
		}
		line.Ports = append(line.Ports, kept)
	}
	var omitted []string
	size, keep := 0, make([]*wire.UndoItem, len(l.Items))
	for pass := range 3 {
		for i, it := range l.Items {
			if omissionOrder(it) != pass {
				continue
			}
			if it.Private {
				it.Change, it.Reason, it.Detail = it.Change.Unnamed(), "", ""
			}
			c := secrets.Change(it.Change)
			if size > maxChangeBytes {
				if c.Kind == wire.ChangeFile && c.Name != "" {
					omitted = append(omitted, c.Name)
				}
				continue
			}
			keep[i] = &wire.UndoItem{
				Change: c, Task: secrets.keptTo(it.Task, maxChangeText), Status: it.Status, Reason: secrets.keptTo(it.Reason, maxChangeText),
				Action: wire.UndoAction(secrets.keptTo(string(it.Action), maxChangeText)), Harmless: it.Harmless,
				Cause: wire.UndoCause(secrets.keptTo(string(it.Cause), maxChangeText)), Detail: validDetail(it.Detail),
			}
			size += 120 + len(c.Name) + len(c.Before) + len(c.After) + len(c.Note) + len(keep[i].Task) + len(keep[i].Reason) + len(keep[i].Action)
		}
	}
	for _, it := range keep {
		if it != nil {
			line.Items = append(line.Items, *it)
		}
	}
	line.Omitted += len(l.Items) - len(line.Items)
	line.Cover(omitted)
	r.Line(&line)
}

// omissionOrder is 0 for the items that a record keeps first, and 2 for those that it keeps last.
func omissionOrder(it wire.UndoItem) int {
	switch {
	case it.Change.Kind != wire.ChangeFile:
		return 0
	case it.Cause != "", !Succeeded(it) && !Harmless(it):
		return 1
	}
	return 2
}
