package record

import (
	"strconv"
	"strings"

	"volant/controller/events"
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
	if text = strings.Join(strings.Fields(text), " "); len(text) > maxMessage/4 {
		text = strings.ToValidUTF8(text[:maxMessage/4], "") + "..."
	}
	b.out.warnings = append(b.out.warnings, Printable(text))
}

// Cause explains why a run ended with an error, had no hosts, or lacked a part of its
// inventory. It is "" for other runs. The first line is a summary.
func (r *Report) Cause() string {
	var summary string
	details := r.warnings
	switch {
	case r.End != nil && r.End.Error != "":
		summary = r.End.Error
		if e := r.End.Shown; e != nil && e.File != "" && !strings.Contains(summary, e.File) {
			summary += " (" + e.place(r.Dir) + ")"
		}
		if r.Hosts == nil || len(r.UnreadInventory) == 0 {
			return summary
		}
	case r.Hosts != nil && len(r.UnreadInventory) > 0:
		summary = "Cannot read the inventory " + strings.Join(r.UnreadInventory, ", ") + "."
		if len(details) > 0 {
			summary, details = summary+" "+details[0], details[1:]
		}
	case r.State != StateNoHosts:
		return ""
	case r.Hosts != nil && len(r.Hosts.Hosts) == 0:
		summary = "The inventory has no hosts."
	case len(r.patterns) == 0:
		summary = "No task ran on any host."
	default:
		summary = "No host matches " + strings.Join(r.patterns, ", ")
		if r.Hosts != nil && r.Limit != "" {
			summary += " within the limit " + r.Limit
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
