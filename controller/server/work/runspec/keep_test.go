package runspec

import (
	"slices"
	"strconv"
	"strings"
	"testing"

	"volant/wire"
)

func TestCleanKept(t *testing.T) {
	if got, err := CleanKept([]string{"nginx", "/etc/a b", "nginx"}); err != nil || !slices.Equal(got, []string{"/etc/a b", "nginx"}) {
		t.Errorf("expected two sorted items, got %q, %v", got, err)
	}

	var many []string
	for i := range wire.MaxKept + 1 {
		many = append(many, "/"+strconv.Itoa(i))
	}
	for _, items := range [][]string{{""}, {"/a\n/b"}, {"/a\x00"}, {"/a\u202eb"}, {strings.Repeat("a", maxKeptTotal+1)}, many} {
		if _, err := CleanKept(items); err == nil {
			t.Errorf("expected %.40q to be refused", items[0])
		}
	}
}
