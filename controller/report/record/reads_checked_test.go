package record

import (
	"strings"
	"testing"
)

func TestInvalidReadsAreRefused(t *testing.T) {
	long := strings.Repeat("x", maxHostName+1)
	for name, c := range map[string]struct {
		line  Reads
		valid bool
	}{
		"valid":       {Reads{Groups: map[string]string{"web": "0-4,7"}, Values: Values{"port": {"ab": "1"}}, Hidden: "3"}, true},
		"descending":  {Reads{Peers: map[string]string{"a": "4,1"}}, false},
		"no number":   {Reads{Values: Values{"port": {"ab": "x"}}}, false},
		"huge range":  {Reads{Hidden: "0-999999999"}, false},
		"long name":   {Reads{Variables: map[string]string{long: "0"}}, false},
		"long digest": {Reads{Machines: map[string]string{"a": long}}, false},
		"too large":   {Reads{Hidden: strings.Repeat("0", MaxReads)}, false},
	} {
		b := NewBuilder(&Summary{})
		b.Line(&c.line)
		accepted, reported := plausible(&c.line) == nil, b.Report().Reads != nil && b.Report().Weight > 0
		if accepted != c.valid || reported != c.valid {
			t.Errorf("%s: accepted %t and reported %t, want %t", name, accepted, reported, c.valid)
		}
	}
}
