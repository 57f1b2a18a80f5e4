package undo

import "volant/controller/report/events"

// joinedRuns passes on the events of several runs as those of one, with a single recap.
type joinedRuns struct {
	to *events.Bus

	listened  bool
	replaying bool // each bus repeats the messages from before the first run
	begun     bool
}

// listen follows one more run. The runs must not overlap.
func (j *joinedRuns) listen(bus *events.Bus) {
	j.replaying = j.listened
	bus.Add(j)
	j.replaying = false
	j.listened = true
}

// Event implements events.Callback.
func (j *joinedRuns) Event(e events.Event) {
	_, starts := e.(events.PlaybookStart)
	_, ends := e.(events.StatsReady)
	if j.replaying || ends || (starts && j.begun) {
		return
	}
	j.begun = j.begun || starts
	j.to.Event(e)
}
