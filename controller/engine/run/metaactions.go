package run

import "volant/controller/engine/strategy"

// MetaActions returns the names that the meta module accepts in a run.
func MetaActions() []string { return strategy.MetaActions() }
