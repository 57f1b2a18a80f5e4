package compare

import (
	"fmt"
	"slices"
	"strings"

	"volant/controller/inspect/compare/evidence"
	"volant/controller/project/compat"
	"volant/internal/py/value"
)

// cause returns the cause of a mismatch with its remedy, or "" if the results do not show one. What
// only may be a cause is a note of the whole report.
func (c *comparison) cause(m mismatch, ansible, volant *view) string {
	onlyOneHas := m.ansible == (absent{}) || m.volant == (absent{})
	reordered := m.kind == KindLoop && ansible.loop && volant.loop && slices.Equal(ansible.sortedItems(), volant.sortedItems())
	fromModule := !volant.exact && m.stage != evidence.Condition && slices.Contains([]string{KindStatus, KindFacts, KindResult, KindContent}, m.kind)
	switch {
	case volant.status == "unreachable":
		return "Volant cannot reach the host. Run volant adhoc with -m ping -vvv for the cause."
	case reordered:
		return "The items are the same, in another order. If the list comes from fileglob or a filter such as union, add the filter sort."
	case fromModule && !onlyOneHas && (m.field == "facts.ansible_python.executable" || m.field == "facts.ansible_python_version"):
		return "The engines have found different interpreters. Set ansible_python_interpreter."
	case c.isTextBefore219(m):
		return c.behaviorNote("For the values of")
	case m.kind == KindFacts && onlyOneHas: // such as after another gather_subset
		return ""
	}
	c.moduleDiffers = c.moduleDiffers || (fromModule && !volant.sendsFiles && ansible.status != "skipped" && volant.status != "skipped")
	return ""
}

// isTextBefore219 reports whether the reference has the text of Volant's value, as versions do
// that render templates to text.
func (c *comparison) isTextBefore219(m mismatch) bool {
	text, ansibleHasText := m.ansible.(string)
	_, volantHasText := m.volant.(string)
	keepsTypes := !compat.Predates(c.Behavior.String())
	return compat.Predates(c.Core) && keepsTypes && ansibleHasText && !volantHasText && m.volant != (absent{}) && text == value.Str(m.volant)
}

func (c *comparison) behaviorNote(purpose string) string {
	return fmt.Sprintf("Volant behaves like ansible-core %s. %s %s, set core_behavior = %[3]s under [volant] in ansible.cfg.",
		c.Behavior, purpose, series(c.Core))
}

// addNotes names the settings in which the engines differ, if differences remain without a cause.
func (c *comparison) addNotes() {
	if !slices.ContainsFunc(c.Differences, func(d Difference) bool { return d.Cause == "" && d.Kind != KindSource }) {
		return
	}
	if !c.sameSeries() {
		c.Notes = append(c.Notes, c.behaviorNote("To rule out the changes from"))
	}
	if c.moduleDiffers && series(c.Modules) != series(c.Core) {
		c.Notes = append(c.Notes, fmt.Sprintf(
			"Volant does not use the modules of ansible-core %s. To rule that out, set ansible_core under [volant] to that installation.", c.Core))
	}
	if c.moduleDiffers && c.Natives {
		c.Notes = append(c.Notes, "To rule out Volant's native modules, compare again with VOLANT_FAST_PATHS=false.")
	}
	if c.Input.Interrupted && c.Again == c.Volant {
		c.Notes = append(c.Notes, "Volant did not run again, so a difference may be a value that varies, such as a time.")
	}
}

// series returns the first two parts of a version.
func series(version string) string {
	parts := strings.SplitN(version, ".", 3)
	return strings.Join(parts[:min(2, len(parts))], ".")
}

func (c *comparison) sameSeries() bool { return series(c.Core) == c.Behavior.String() }

// labelFailure begins ansible-core's message for an item whose label fails.
const labelFailure = "Failed to template loop_control.label"

// failedInLabel reports whether the label of the item has failed, at whichever stage it had ended.
func (e ending) failedInLabel() bool { return strings.HasPrefix(e.message, labelFailure) }
