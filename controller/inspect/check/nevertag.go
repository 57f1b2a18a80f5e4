package check

import (
	"slices"

	"volant/controller/project/lang/compile"
	"volant/controller/project/lang/playbook"
	"volant/internal/py/value"
)

// onlyWithTags is added to a message about a task that a run without --tags leaves out.
const onlyWithTags = " This matters only if tasks tagged `never` run."

// checkTaggedNever checks the tasks that the tag `never` keeps out of a run without --tags. All
// their errors are warnings. reported are the refusals of the other tasks.
func (c *checker) checkTaggedNever(reported []compile.Refusal) {
	var plans []*compile.Plan
	byPlay := map[*playbook.Play]*compile.Plan{}
	for _, loaded := range c.plays {
		if c.plans[loaded] == nil {
			continue
		}
		plan, err := c.compilePlay(loaded, compile.Options{Tags: []string{"all", "never"}})
		if err != nil {
			c.notChecked("its tasks tagged `never` do not compile.", err, loaded.Pos)
			continue
		}
		plans = append(plans, plan)
		byPlay[loaded] = plan
	}

	c.support.taggedNever = true
	refusals := slices.DeleteFunc(compile.Preflight(plans, c.support), func(r compile.Refusal) bool {
		stopsLoading := r.Unresolved && !r.Included // see reportUnresolved
		return stopsLoading || slices.ContainsFunc(reported, func(other compile.Refusal) bool {
			return other.Kind == r.Kind && other.Name == r.Name
		})
	})
	if c.support.metTaggedNever {
		c.plansWithNever = byPlay
	}
	for _, r := range refusals {
		c.finder.Reported(r.Kind, r.Name)
	}
	for _, r := range c.support.byCollection(refusals) {
		c.warnOf(c.support.text(r)+onlyWithTags, r.Pos, c.support.suggestion(r))
	}
}

// checkedBefore reports whether checkTaggedNever meets a task that runs without --tags, too.
func (w *watching) checkedBefore(t *playbook.Task) bool {
	if w.taggedNever {
		w.metTaggedNever = w.metTaggedNever || !w.byDefault[t.Pos]
		return w.byDefault[t.Pos]
	}
	if w.byDefault == nil {
		w.byDefault = map[value.Pos]bool{}
	}
	w.byDefault[t.Pos] = true
	return false
}
