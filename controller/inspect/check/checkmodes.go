package check

import (
	"volant/controller/project/lang/compile"
	"volant/controller/project/lang/playbook"
)

// checkModes follows the results that check mode leaves unknown, in each playbook and across all.
type checkModes struct {
	all    *compile.CheckMode
	byPlay map[*playbook.Play]*compile.CheckMode
}

func newCheckModes(names *compile.Catalog) checkModes {
	return checkModes{all: &compile.CheckMode{Names: names}, byPlay: map[*playbook.Play]*compile.CheckMode{}}
}

// share notes that p is in the same playbook as other.
func (m checkModes) share(p, other *playbook.Play) { m.byPlay[p] = m.of(other) }

func (m checkModes) of(p *playbook.Play) *compile.CheckMode {
	if m.byPlay[p] == nil {
		m.byPlay[p] = &compile.CheckMode{Names: m.all.Names}
	}
	return m.byPlay[p]
}

// reason returns why check mode cannot evaluate a task, or "". A file that playbooks share is
// examined only once, so a task that was found in another playbook may be in this one too.
func (m checkModes) reason(t *playbook.Task, kw playbook.Keywords) (why string, isCommand bool) {
	certain, isCommand := m.of(playOf(t)).Unjudged(t, kw)
	possible, mayBeCommand := m.all.Unjudged(t, kw)
	if certain != "" || possible == "" {
		return certain, isCommand
	}
	return possible + " This applies only if both tasks are in one run.", mayBeCommand
}
