package plan

import (
	"slices"
	"strings"

	"volant/internal/lazyregexp"
	"volant/internal/py"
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
		p.lists.autoremoved = append(p.lists.autoremoved, t.Packages.unneeded...)
		for _, c := range t.Packages.Changes {
			if c.New == "" {
				p.lists.autoremoved = append(p.lists.autoremoved, c.Name)
			}
		}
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

// mayNeedRemoved reports whether an item may install again what an earlier autoremove removes: as a
// dependency of its new packages, or because it names it.
func (l *packageLists) mayNeedRemoved(it *Item, t *Trial) bool {
	args := transaction.Arguments{Dict: it.Args}
	if len(l.autoremoved) == 0 || args.Removes() {
		return false
	}

	installs := slices.ContainsFunc(t.Packages.Changes, func(c transaction.Change) bool { return c.New != "" })
	return installs || slices.ContainsFunc(args.Names(), func(spec string) bool {
		pattern, _, _ := strings.Cut(spec, "=")
		return slices.ContainsFunc(l.autoremoved, func(name string) bool {
			return py.Fnmatch(pattern, name) || py.Fnmatch(pattern+"[.:]*", name) // with its architecture
		})
	})
}

func unneededPackages(output string) []string {
	if match := unneededList.FindStringSubmatch(output); match != nil {
		return strings.Fields(match[1])
	}
	return nil
}
