package record

import (
	"maps"
	"slices"
	"time"
)

// maxDrainingRuns bounds the records that LeftDrained reads to their end.
const maxDrainingRuns = 100

// LeftDrained returns the sorted hosts that the recent runs for which counts is true have left
// drained. counts gets an Outline. If before is the ID of a run in d, only older runs count.
func (d Dir) LeftDrained(before string, counts func(*Summary) bool) []string {
	ids, _ := d.IDs() // without records, no host is known to be drained
	ids = ids[slices.Index(ids, before)+1:]
	drained, read := map[string]bool{}, 0
	for _, id := range ids {
		s, err := d.Outline(id)
		if err != nil || s.Hosts == nil || !IsID(id) {
			continue
		}
		if time.Since(s.Begun) > DueWithin || read == maxDrainingRuns {
			break
		}
		if s.Drain == "" || s.Check || !counts(s) {
			continue
		}
		read++
		lines, _ := ReadHealth(s.Path) // the start of a damaged record still counts
		older := DrainStates(lines)
		maps.Copy(older, drained)
		drained = older
	}
	return drainedHosts(drained)
}
