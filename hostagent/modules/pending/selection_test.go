package pending

import (
	"slices"
	"testing"

	"volant/internal/updates"
)

func TestOnlySecurityUpdatesAndNamedOnesAreRequired(t *testing.T) {
	plain, fix := updates.Update{Name: "libc6", Arch: "i386"}, updates.Update{Name: "libc6", Arch: "i386", Security: true}
	for name, c := range map[string]struct {
		selection     Selection
		update        updates.Update
		has, requires bool
	}{
		"any":                {Selection{}, plain, true, false},
		"any fix":            {Selection{}, fix, true, true},
		"pattern":            {Selection{Names: []string{"lib?6"}}, plain, true, true},
		"part of a name":     {Selection{Names: []string{"libc"}}, fix, false, false},
		"architecture":       {Selection{Names: []string{"libc6:i386"}}, plain, true, true},
		"other architecture": {Selection{Names: []string{"libc6.x86_64"}}, fix, false, false},
		"named, but no fix":  {Selection{Names: []string{"libc6"}, SecurityOnly: true}, plain, false, false},
		"replaced":           {Selection{Names: []string{"old"}}, updates.Update{Name: "new", Replaces: "old"}, true, true},
	} {
		if has, requires := c.selection.has(c.update), c.selection.requires(c.update); has != c.has || requires != c.requires {
			t.Errorf("%s: got selected %t and required %t, want %t and %t", name, has, requires, c.has, c.requires)
		}
	}
}

func TestPatternsMatchServicesOfUsersAndEscapedNames(t *testing.T) {
	for pattern, name := range map[string]string{"user@*": "user@1000.service/sync.service", `a\x2db.service`: `a\x2db.service`} {
		if !matchesAny([]string{pattern}, name) {
			t.Errorf("got no match of %s for %s, want one", pattern, name)
		}
	}
}

func TestSkippedPackagesOfDnfAreRead(t *testing.T) {
	const output = `Upgrading:
 tool      noarch   2-1   test   6 k
Skipping packages with conflicts:
(add '--best --allowerasing' to command line to force their upgrade):
 rival     noarch   2-1   test   6 k
Skipping packages with broken dependencies:
 fixed     noarch   4-1   test   6 k

Transaction Summary:
 Skipping: 2 packages
`
	if got := parseSkipped(output); !slices.Equal(got, []string{"rival", "fixed"}) {
		t.Errorf("got %v, want rival and fixed", got)
	}
}
