package plan

import (
	"iter"
	"maps"

	"volant/controller/project/lang/compile"
)

// blockState is what a plan knows of a block with rescue or always, once one of its tasks may fail at apply.
type blockState struct {
	// variables are set by that task or after it, so a failure leaves them with other values.
	variables map[string]Uncertainty
	// opaque says that the effects of one of its tasks are unknown.
	opaque  bool
	changes pending
}

// enclosing yields the blocks around a step, innermost first, each with the section that contains the step.
func enclosing(step *compile.Step) iter.Seq2[*compile.Span, compile.Part] {
	return func(yield func(*compile.Span, compile.Part) bool) {
		span, part := step.Span, step.Part
		for span != nil && yield(span, part) {
			span, part = span.Parent, span.Part
		}
	}
}

// noteInBlocks notes an item in the blocks around it. It reports whether one of them is uncertain.
func (h *host) noteInBlocks(it *Item, t *Trial, mayFail, acts bool) (hasUncertainty bool) {
	for span, part := range enclosing(t.Step) {
		if part == compile.InAlways || !span.HasRescue() && !span.HasAlways() {
			continue
		}
		state := h.blocks[span.Block]
		if state == nil && !mayFail {
			continue
		}
		if state == nil {
			failure := Uncertainty{Level: Unknown, Reason: CaveatRescue}
			state = &blockState{variables: map[string]Uncertainty{"ansible_failed_task": failure, "ansible_failed_result": failure}}
			h.blocks[span.Block] = state
		}
		for _, name := range produced(it, it.Outcome.Value) {
			state.variables[name] = Uncertainty{Level: Unknown}.blame(name)
		}
		if acts {
			state.opaque = state.opaque || !it.confined() && !t.evaluated(it)
			state.changes.note(it, false)
		}
		hasUncertainty = true
	}
	return hasUncertainty
}

// cleansUp reports whether an item is under always, in a block that changes the item's files or
// has unknown effects. It may have to reverse those, although it is converged now.
func (h *host) cleansUp(it *Item, t *Trial) bool {
	paths, _ := it.subjects("dest", "path", "name")
	for span, part := range enclosing(t.Step) {
		if state := h.blocks[span.Block]; part == compile.InAlways && state != nil && (state.opaque || state.changes.touches(paths, true) > 0) {
			return true
		}
	}
	return false
}

// LocalUncertainties returns the uncertainties that hold only where a task stands: about the loop variables of the
// includes around it and, under rescue or always, about the variables that the block sets.
func (c *Collector) LocalUncertainties(it *Item, step *compile.Step) map[string]Uncertainty {
	if !c.hasUncertainty.Load() {
		return nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	h, uncertainties := c.host(it.Host), map[string]Uncertainty{}
	for _, id := range it.Within {
		maps.Copy(uncertainties, h.loops[id])
	}
	for span, part := range enclosing(step) {
		switch state := h.blocks[span.Block]; {
		case state == nil:
		case part == compile.InAlways:
			maps.Copy(uncertainties, state.variables)
		case part == compile.InRescue: // the host continues afterward, so these uncertainties remain
			maps.Copy(h.uncertainties, state.variables)
			clear(state.variables)
		}
	}
	if len(uncertainties) == 0 {
		return nil
	}
	return uncertainties
}
