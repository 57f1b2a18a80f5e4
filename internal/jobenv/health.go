package jobenv

import "strings"

// Baseline is the environment variable that makes a run check the baseline of its hosts, as
// --verify and --drain do.
const Baseline = "VOLANT_BASELINE"

// Drained is the environment variable that names, one per line, the hosts that earlier runs have
// left drained. Without it, a run with --drain searches its own records for them.
const Drained = "VOLANT_DRAINED"

// OutOfService is like Drained for the hosts that do not serve, whichever job has drained them. The
// run does not count on them, and may drain them although no other host is in service.
const OutOfService = "VOLANT_OUT_OF_SERVICE"

// HostNames returns the names in the value of Drained or OutOfService.
func HostNames(text string) []string {
	return strings.FieldsFunc(text, func(r rune) bool { return r == '\n' })
}
