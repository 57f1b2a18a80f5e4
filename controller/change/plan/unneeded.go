package plan

import (
	"slices"
	"strings"

	"volant/internal/lazyregexp"
	"volant/internal/transaction"
)

// maxUnneeded bounds the packages that a plan names for an autoremove.
const maxUnneeded = 100

// unneededList matches the packages that apt's simulation leaves for autoremove.
var unneededList = lazyregexp.New(`(?m)^The following packages? \w+ automatically installed and \w+ no longer required:\n((?:  [\w.+: -]+\n)+)`)

// followUnneeded notes the packages that an item makes unnecessary. Each task is simulated on the
// installed packages, so a later autoremove does not find them itself.
func (p *pending) followUnneeded(it *Item, t *Trial) {
	removesUnneeded := transaction.Arguments{Dict: it.Args}.Enabled("autoremove")
	if removesUnneeded {
		isListed := func(name string) bool {
			return slices.ContainsFunc(t.Packages.Changes, func(c transaction.Change) bool { return c.Name == name })
		}
		t.Packages.unneeded = slices.DeleteFunc(slices.Clone(p.lists.unneeded), isListed)
		t.Packages.follows = p.broad
	}
	if !t.Changed || t.NoLog {
		return
	}

	output, _ := it.Outcome.Value.Str("stdout")
	for _, name := range unneededPackages(output) {
		if len(p.lists.unneeded) < maxUnneeded && !slices.Contains(p.lists.unneeded, name) {
			p.lists.unneeded = append(p.lists.unneeded, name)
		}
	}
}

func unneededPackages(output string) []string {
	if match := unneededList.FindStringSubmatch(output); match != nil {
		return strings.Fields(match[1])
	}
	return nil
}
