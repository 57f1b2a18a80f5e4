package model

import (
	"strconv"
	"strings"

	"volant/controller/record"
)

// Partial reports whether the run has other tasks, hosts or content than a plain run of its job,
// so that its outcome does not stand for the job.
func (o Options) Partial() bool { return o.Limited() || o.Variant() }

// Variant reports whether the run may do something else on a host than a plain run of its job.
func (o Options) Variant() bool { return !o.Recorded().IsZero() }

// Recorded returns the launch options that the record of the run has.
func (o Options) Recorded() record.Variant {
	return record.Variant{Ref: o.Ref, Inventory: o.Inventory, Tags: strings.Join(o.Tags, ","), SkipTags: strings.Join(o.SkipTags, ",")}
}

// Launch describes each chosen launch option in a few words.
func (o Options) Launch() (parts []string) {
	add := func(name, value string) {
		if value != "" {
			parts = append(parts, name+" "+value)
		}
	}
	add("ref", o.Ref)
	add("inventory", o.Inventory)
	add("tags", strings.Join(o.Tags, ","))
	add("skip tags", strings.Join(o.SkipTags, ","))
	if o.Verbosity > 0 {
		add("verbosity", strconv.Itoa(o.Verbosity))
	}
	return parts
}
