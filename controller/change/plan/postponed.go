package plan

import "volant/controller/project/lang/compile"

// Apply may skip a flush_handlers task that the plan runs. Its handlers are then postponed to the
// next flush, where their variables may have other values, so the plan evaluates them there too.

// caveatPostponed is that of a handler whose terms differ at the later flush.
const caveatPostponed = "runs if flush_handlers is skipped"

// PostponedUncertainty returns the uncertainty about reaching a postponed handler. With Precaution,
// it keeps a handler that only precautions notify among them.
func PostponedUncertainty() Uncertainty {
	return Uncertainty{Level: Unknown, Reason: caveatPostponed, Precaution: true}
}

// MayFailBefore reports whether a failure at apply may take a host past a step, to the rescue or
// always section of a block around it.
func (c *Collector) MayFailBefore(host string, step *compile.Step) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	h := c.host(host)
	for span, part := range enclosing(step) {
		if part != compile.InAlways && h.blocks[span.Block] != nil {
			return true
		}
	}
	return false
}

// handlerTerms is the part of a Binding that decides whether it allows a handler's item.
type handlerTerms struct{ task, args, unknown, content string }

// noteHandler notes the binding of a handler's item, and reports whether an earlier one already
// allows that item. c.mu is held.
func (h *host) noteHandler(b Binding) (isAllowed bool) {
	terms := handlerTerms{task: b.Task, args: b.Args, unknown: b.Unknown, content: b.Content}
	withAnyContent := terms
	withAnyContent.content = ""
	isAllowed = h.handlerTerms[terms] || h.handlerTerms[withAnyContent]

	if h.handlerTerms == nil {
		h.handlerTerms = map[handlerTerms]bool{}
	}
	h.handlerTerms[terms] = true
	return isAllowed
}
