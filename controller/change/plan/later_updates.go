package plan

import (
	"volant/internal/py/value"
	"volant/internal/transaction"
)

// OmitLaterUpdates handles an item of apt that only upgrades, and whose list of names has grown
// since the plan, as a list of pending updates does. If the item has exactly the planned terms
// without the new names, it removes them from it.Args and returns them. It never adds a name.
func (h *Hold) OmitLaterUpdates(it *Item) (omitted []string) {
	bindings := h.bindings[it.Host][it.ID]
	if len(bindings) != 1 || bindings[0].Versions != VersionsFixed || it.state() != "latest" || !it.enabled("only_upgrade") {
		return nil
	}

	planned := map[string]bool{}
	changes, _ := transaction.Parse(bindings[0].Packages) // Decode has validated them
	for _, c := range changes {
		planned[c.Name] = true
	}

	terms := it.terms()
	terms.Args = it.Args.Clone()
	for _, key := range transaction.NameArguments {
		names, isList := it.Args.Lookup(key).(*value.List)
		if !isList {
			continue
		}
		kept := value.ListOf()
		for _, name := range names.Items {
			if planned[value.Str(name)] {
				kept.Items = append(kept.Items, name)
			} else {
				omitted = append(omitted, value.Str(name))
			}
		}
		terms.Args.Set(key, kept)
	}

	if len(omitted) == 0 || !h.key.Matches(bindings[0].Args, it.arguments(terms)) {
		return nil
	}
	it.setTerms(terms)
	return omitted
}
