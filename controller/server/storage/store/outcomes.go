package store

import (
	"strconv"

	"volant/controller/server/model"
)

// The outcomes in IndexedRun.StoppedOutcomes.
const (
	NotStopped         = '-'
	StoppedUnchanged   = 'o'
	StoppedChanged     = 'c'
	StoppedInFirstTask = 't'
	StoppedBeforeStart = 'n'
)

// PackOutcomes run-length encodes outcomes: "12.c3." is twelve, one and three.
func PackOutcomes(outcomes []byte) Outcomes {
	var packed []byte
	for i := 0; i < len(outcomes); {
		n := 1
		for i+n < len(outcomes) && outcomes[i+n] == outcomes[i] {
			n++
		}
		if n > 1 {
			packed = strconv.AppendInt(packed, int64(n), 10)
		}
		packed = append(packed, outcomes[i])
		i += n
	}
	return Outcomes(packed)
}

// Outcomes is the column runs.states: an outcome for each host of the run's set, as in records.
type Outcomes string

// All yields each place with its outcome.
func (o Outcomes) All(yield func(place int, outcome byte) bool) {
	place, n := 0, 0
	for _, c := range []byte(o) {
		if c >= '0' && c <= '9' {
			n = 10*n + int(c-'0')
			continue
		}
		for range max(n, 1) {
			if !yield(place, c) {
				return
			}
			place++
		}
		n = 0
	}
}

// at returns the outcome at a place, or a blank.
func (o Outcomes) at(place int) byte {
	n := 0
	for _, c := range []byte(o) {
		if c >= '0' && c <= '9' {
			n = 10*n + int(c-'0')
			continue
		}
		place, n = place-max(n, 1), 0
		if place < 0 {
			return c
		}
	}
	return ' '
}

// CountStopped counts the hosts of IndexedRun.StoppedOutcomes.
func (o Outcomes) CountStopped() (c model.StoppedCounts) {
	for _, outcome := range o.All {
		switch outcome {
		case StoppedUnchanged:
			c.OK++
		case StoppedChanged:
			c.Changed++
		case StoppedInFirstTask:
			c.Incomplete++
		case StoppedBeforeStart:
			c.NotRun++
		}
	}
	c.Incomplete += c.OK + c.Changed
	return c
}
