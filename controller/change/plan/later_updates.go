package plan

import (
	"slices"
	"strings"

	"volant/internal/py/value"
	"volant/internal/transaction"
)

func (it *Item) onlyUpgrades() bool {
	return it.Args != nil && it.state() == "latest" && it.enabled("only_upgrade")
}

func (h *host) countUpgradeItem(it *Item) {
	if !it.onlyUpgrades() {
		return
	}
	if h.upgradeItems == nil {
		h.upgradeItems = map[string]int{}
	}
	h.upgradeItems[it.ID]++
}

// plannedAmong returns the names that b.Packages has.
func (b *Binding) plannedAmong(names []string) []string {
	planned := map[string]bool{}
	changes, _ := transaction.Parse(b.Packages) // they are validated
	for _, c := range changes {
		planned[c.Name] = true
	}
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool { return !planned[name] })
}

// bindNames sets b.Names. It stores no text that b.Packages lacks, since arguments may be secret.
func (b *Binding) bindNames(it *Item) {
	if !it.onlyUpgrades() {
		return
	}
	names := transaction.Arguments{Dict: it.Args}.Names()
	if len(b.plannedAmong(names)) == len(names) {
		b.Names = strings.Join(names, " ")
	}
}

// dropAmbiguousNames clears b.Names if the task has several items on a host, as in a loop. An item
// without work may have no binding, and must not get the names of another.
func (b *Binding) dropAmbiguousNames(hosts map[*host]int) {
	for h := range hosts {
		if h.upgradeItems[b.Task] > 1 {
			b.Names = ""
		}
	}
}

// RestorePlannedNames handles an item of apt that only upgrades, and whose list of names has
// changed since the plan, as a list of pending updates does when the mirror adds or withdraws one.
// If the item has exactly the planned terms with the planned names, it puts those in it.Args and
// returns true. Without Binding.Names, it only removes names.
func (h *Hold) RestorePlannedNames(it *Item) bool {
	bindings := h.bindings[it.Host][it.ID]
	if len(bindings) != 1 || bindings[0].Versions != VersionsFixed || !it.onlyUpgrades() {
		return false
	}

	b, current := bindings[0], transaction.Arguments{Dict: it.Args}.Names()
	names := strings.Fields(b.Names)
	if len(names) == 0 {
		names = b.plannedAmong(current)
	}
	if slices.Equal(names, current) {
		return false
	}

	list := value.ListOf()
	for _, name := range names {
		list.Items = append(list.Items, name)
	}
	terms, replaced := it.terms(), false
	terms.Args = it.Args.Clone()
	for _, key := range transaction.NameArguments {
		if _, isList := it.Args.Lookup(key).(*value.List); isList {
			terms.Args.Set(key, list)
			replaced = true
		}
	}

	if !replaced || !h.key.Matches(b.Args, it.arguments(terms)) {
		return false
	}
	it.setTerms(terms)
	return true
}
