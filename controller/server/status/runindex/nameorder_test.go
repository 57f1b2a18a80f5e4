package runindex_test

import (
	"testing"

	"volant/controller/server/status/runindex"
)

func TestNamesWithACommonStartAreOrderedByWholeNumbers(t *testing.T) {
	ordered := []string{"web", "web01", "web1", "web1.dc2", "web1.dc10", "web9", "web19", "web100", "web101", "weba"}
	for i, a := range ordered {
		for _, b := range ordered[i+1:] {
			if runindex.CompareNames(a, b) >= 0 || runindex.CompareNames(b, a) <= 0 || runindex.CompareNames(a, a) != 0 {
				t.Errorf("expected %s before %s", a, b)
			}
		}
	}
}
