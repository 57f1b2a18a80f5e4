//go:build linux && portable

package run

import (
	"maps"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"

	"volant/hostagent/become"
	"volant/hostagent/modules"
)

func TestPortableListsMatchTheAgent(t *testing.T) {
	if diff := cmp.Diff(slices.Sorted(maps.Keys(modules.Table)), nativeModules()); diff != "" {
		t.Errorf("native modules (-agent +local_portable.go):\n%s", diff)
	}
	if diff := cmp.Diff(become.Methods(), becomeMethods()); diff != "" {
		t.Errorf("become methods (-agent +local_portable.go):\n%s", diff)
	}
}
