package recording

import (
	"maps"
	"slices"

	"volant/controller/project/reads"
	"volant/controller/report/record"
)

// taskReaders has the hosts on which some of the tasks have read each input.
type taskReaders map[reads.Kind]rangesByName

// add adds the inputs of a host. Places must ascend.
func (t taskReaders) add(read []reads.Input, place int, nameOf func(reads.Input) string) {
	for _, input := range read {
		name := nameOf(input)
		if name == "" {
			continue
		}
		if t[input.Kind] == nil {
			t[input.Kind] = rangesByName{}
		}
		t[input.Kind].add(name, place)
	}
}

// texts returns the recorded form, or nil if nothing was read.
func (t taskReaders) texts() *record.Readers {
	if len(t) == 0 {
		return nil
	}
	return &record.Readers{Variables: t[reads.Variable].texts(), Groups: t[reads.Group].texts(), Environment: t[reads.Environment].texts()}
}

// names is texts without the hosts.
func (t taskReaders) names() *record.Skippable {
	if len(t) == 0 {
		return nil
	}
	sorted := func(kind reads.Kind) []string { return slices.Sorted(maps.Keys(t[kind])) }
	return &record.Skippable{Variables: sorted(reads.Variable), Groups: sorted(reads.Group), Environment: sorted(reads.Environment)}
}
