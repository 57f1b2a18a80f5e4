package compare

import (
	"fmt"
	"slices"

	"volant/controller/inspect/compare/evidence"
)

// intendedReasons are the reasons for the differences that the state of a host may cause.
var intendedReasons = map[string]gapReason{
	evidence.OtherOwner: reasonOtherOwner,
	evidence.KeyLink:    reasonKeyLink,
	evidence.StartLimit: reasonStartLimit,
	evidence.ShallowTag: reasonShallowTag,
}

// intendedDifference returns the reason if a task meets a difference of
// docs/reference/compatibility.md that these check runs cannot show, or else noGap.
func (c *comparison) intendedDifference(r *record, volant *view) gapReason {
	variableArguments := func(name read) bool { return name.stage == evidence.Arguments }
	for _, e := range volant.endings {
		hasVarsFrom := r.action == "include_role" && dict(e.call.Lookup("arguments")).Has("vars_from")
		switch {
		case text(e.call, "intended") != "":
			return intendedReasons[text(e.call, "intended")]
		case e.call.Bool("one_nested_file") && e.changes() && isBefore(c.Core, 2, 20, 2):
			return reasonNestedFile
		case hasVarsFrom && c.Omitted > 0 && slices.ContainsFunc(volant.reads(r.host), variableArguments):
			return reasonVarsFrom
		}
	}
	return noGap
}

// isBefore reports whether a version precedes a release. So does one that cannot be read.
func isBefore(version string, release ...int) bool {
	parts := make([]int, 3)
	_, err := fmt.Sscanf(version, "%d.%d.%d", &parts[0], &parts[1], &parts[2])
	return err != nil || slices.Compare(parts, release) < 0
}
