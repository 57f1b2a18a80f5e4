package plan

import (
	"slices"
	"strings"

	"volant/controller/change/plan/redact"
	"volant/controller/project/lang/playbook"
)

// Changing returns the hosts that the plan would or may change in a play, and those that it would
// in any play. A task that is delegated to another host does not change its own.
func (h *Hold) Changing(play *playbook.Play) (inPlay, inRun map[string]bool) {
	inPlay, inRun = map[string]bool{}, map[string]bool{}
	belongs := h.belongsTo(play)
	for _, e := range h.Plan.Report.Entries {
		own := belongs(e)
		for _, host := range e.Hosts {
			if !e.ReadsOnly && (e.Delegate == "" || e.Delegate == host) {
				inRun[host], inPlay[host] = true, inPlay[host] || own
			}
		}
	}
	return inPlay, inRun
}

// belongsTo returns a test of whether an entry may be one of a play. The plan has only the name of
// the play. In doubt the test passes, or a host could change without being drained.
func (h *Hold) belongsTo(play *playbook.Play) func(Entry) bool {
	name, source := playName(play), play.Keywords.Text(playbook.Name)
	named := func(e Entry) bool { return e.Task.Play == name || e.Task.Play == source }
	mayDiffer := playbook.MaybeTemplate(play.Keywords.Value(playbook.Name)) && !slices.ContainsFunc(h.Plan.Report.Entries, named)
	return func(e Entry) bool { return mayDiffer || named(e) || strings.Contains(e.Task.Play, redact.Hidden) }
}
