package plan

import (
	"slices"

	"volant/internal/py/value"
	"volant/internal/transaction"
)

// MayRefreshLists reports whether a task's arguments, which need not be rendered, ask for a refresh
// of the package lists.
func MayRefreshLists(args *value.Dict) bool {
	isGiven := func(name string) bool { return args.Has(name) }
	runsRefresh := func(name string) bool { return refreshCommand.MatchString(value.Str(args.Lookup(name))) }
	return slices.ContainsFunc(transaction.RefreshArguments, isGiven) || runsRefresh("_raw_params") || runsRefresh("cmd")
}
