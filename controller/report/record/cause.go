package record

import (
	"strconv"
	"strings"

	"volant/controller/report/events"
	"volant/internal/shorten"
)

// maxEarlyWarnings bounds the warnings that a report keeps to explain a run without hosts.
const maxEarlyWarnings = 8

// warning keeps a warning that precedes the first task.
func (b *Builder) warning(l *Message) {
	if l.Kind != events.WarningMessage.String() || len(b.out.Tasks) > 0 || len(b.out.warnings) == maxEarlyWarnings {
		return
	}
	text := l.Text
	if l.Error != nil {
		text = l.Error.Err().Error()
	}
	failure := inventoryFailureOf(text)
	keep, replace := b.inventory.add(failure)
	if !keep {
		return
	}
	if replace {
		b.out.warnings = b.out.warnings[:len(b.out.warnings)-1]
	}
	text = shorten.Text(strings.Join(strings.Fields(text), " "), maxMessage/4, "...")
	for e := l.Error; e != nil; e = e.Cause {
		if failure.plugin != "" && e.Line > 0 {
			text += " (" + e.File + ":" + strconv.Itoa(e.Line) + ")"
			break
		}
		if stderr, ok := strings.CutPrefix(e.Help, "Standard error from inventory script:"); ok {
			if stderr = strings.Join(strings.Fields(stderr), " "); len(stderr) > maxMessage/4 { // a traceback ends with its cause
				stderr = "..." + strings.ToValidUTF8(stderr[len(stderr)-maxMessage/4:], "")
			}
			text += " Standard error: " + stderr
			break
		}
	}
	b.out.warnings = append(b.out.warnings, Printable(text))
}

// CauseKind classifies the Cause of a run. The server's index stores the values.
type CauseKind string

// The kinds on which decisions depend. Other causes have the kind "".
const (
	// AllOffline is the kind of a run whose hosts are all pending, and that had no error.
	AllOffline CauseKind = "all_offline"
	// NoTaskRan is the kind of a run that had hosts but no task, as when its tags select none.
	NoTaskRan CauseKind = "no_task"
)

// CauseKind returns the kind of what Cause explains.
func (r *Report) CauseKind() CauseKind {
	switch {
	case r.End != nil && r.End.Error != "", r.lacksInventory():
		return ""
	case (r.State == StateNoHosts || r.State == StateFailed) && len(r.PendingHosts()) > 0 && len(r.Recaps()) == CountOffline(r.Recaps()):
		return AllOffline
	case r.State == StateNoHosts && !r.hasEmptyInventory() && len(r.patterns) == 0:
		return NoTaskRan
	}
	return ""
}

func (r *Report) lacksInventory() bool { return r.Hosts != nil && len(r.UnreadInventory) > 0 }

func (r *Report) hasEmptyInventory() bool {
	return r.Hosts != nil && len(r.Hosts.Hosts) == 0 && !r.IsPartial() && !r.InventoryOmitted
}

// Cause explains why a run ended with an error, had no hosts, or lacked a part of its
// inventory. It is "" for other runs. The first line is a summary.
func (r *Report) Cause() string {
	var summary string
	details := withoutPluginNames(failureFirst(r.warnings))
	switch kind := r.CauseKind(); {
	case r.End != nil && r.End.Error != "":
		summary = r.End.Error
		if e := r.End.Shown; e != nil && e.File != "" && !strings.Contains(summary, e.File) {
			summary += " (" + e.place(r.Dir) + ")"
		}
		unparsed := strings.HasPrefix(summary, "No inventory was parsed") || strings.HasPrefix(summary, "Completely failed to parse inventory")
		if unparsed && len(details) > 0 {
			summary, details = strings.TrimSuffix(summary, ".")+". "+details[0], details[1:]
		} else if !r.lacksInventory() {
			return summary
		}
	case r.lacksInventory():
		summary = "Cannot read the inventory " + strings.Join(r.UnreadInventory, ", ") + "."
		if len(details) > 0 {
			summary, details = summary+" "+details[0], details[1:]
		}
	case kind == AllOffline:
		return "All hosts are offline."
	case r.State != StateNoHosts:
		return ""
	case r.hasEmptyInventory():
		summary = "The inventory has no hosts."
	case kind == NoTaskRan:
		summary = "No task ran on any host."
	default:
		summary = "No host matches " + strings.Join(r.patterns, ", ")
		if r.Hosts != nil && r.Limit != "" {
			summary += " within the limit " + r.ShownLimit()
		}
		summary += "."
	}
	text := strings.Join(append([]string{summary}, details...), "\n")
	if len(r.Dir) > 1 {
		text = strings.ReplaceAll(text, r.Dir+"/", "")
	}
	return text
}

// place is the file and line of a text, relative to dir.
func (t *Text) place(dir string) string {
	place := strings.TrimPrefix(t.File, dir+"/")
	if t.Line > 0 {
		place += ":" + strconv.Itoa(t.Line)
	}
	return place
}
