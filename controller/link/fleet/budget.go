package fleet

import (
	"fmt"

	"volant/wire"
)

// Bounds of what an agent says of a sub-task on one slot, beside its result:
// what it has to say is far below.
const (
	maxStarted = 1000
	maxOutput  = 2 * wire.MaxResult // bytes; an agent sends no more than a result may hold
	outputCost = 256                // what a piece of output counts at least
	maxRefused = 256                // blobs that are no part of the sub-task
)

// budget is what an agent said so far on one slot.
type budget struct {
	started, output, refused int
	answering                bool // the result has begun
	wanted                   map[wire.Hash]int
}

// violation is an agent that says what nobody asked for, or does not stop.
func violation(format string, args ...any) error {
	return &lostSlot{fmt.Errorf("the agent "+format, args...)}
}

// countUnasked counts a message that asks for no file, and refuses one that is out of place.
func (x *exchange) countUnasked(b *budget, m wire.Message) error {
	switch m := m.(type) {
	case *wire.Started:
		if b.started++; b.started > maxStarted {
			return violation("sent too many start messages")
		}
	case *wire.Output:
		if b.output += max(len(m.Data), outputCost); b.output > maxOutput {
			return violation("sent too much output")
		}
	case *wire.Result:
		if m.Size > 0 && (b.answering || !m.More) {
			return violation("announced a result out of turn")
		}
		b.answering = true
	case *wire.Data:
		if x.r.Sink == nil || x.got.done != nil || len(m.Data) == 0 {
			return violation("sent data of a file that was not requested")
		}
	case *wire.FileDone:
		if x.r.Sink == nil || x.got.done != nil {
			return violation("sent the end of a file that was not requested")
		}
	}
	return nil
}

// countWanted counts a blob that is asked for: once each would do, and as often as the
// sub-task has it among its files.
func (x *exchange) countWanted(b *budget, h wire.Hash) error {
	most, part := 2, false
	for f := range x.r.files() {
		if f.Hash == h {
			most, part = most+1, true
		}
	}
	if !part && !x.mayServe(h) {
		if b.refused++; b.refused > maxRefused {
			return violation("requested too many files that are not part of the sub-task")
		}
		return nil
	}
	if b.wanted == nil {
		b.wanted = map[wire.Hash]int{}
	}
	if b.wanted[h]++; b.wanted[h] > most {
		return violation("requested the same file too many times")
	}
	return nil
}
