package jinja

import (
	"maps"
	"slices"
)

// FilterNames returns the names of the language's own filters, in no order.
func FilterNames() []string { return slices.Collect(maps.Keys(filters)) }

// TestNames returns the names of the language's own tests, in no order.
func TestNames() []string { return slices.Collect(maps.Keys(tests)) }
