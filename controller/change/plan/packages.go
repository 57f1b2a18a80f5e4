package plan

import (
	"slices"
	"strings"

	"volant/controller/project/lang/playbook"
	"volant/internal/lazyregexp"
	"volant/internal/py/value"
)

// Check mode does not refresh the lists of packages, and whether apply does depends on the time. A
// refresh is therefore always allowed and is no change, but what follows from it is.

// cacheArguments are those of a task that only maintains the cache of a package manager.
var cacheArguments = []string{
	"update_cache", "update-cache", "cache_valid_time", "update_cache_retries", "update_cache_retry_max_delay", "clean", "autoclean",
	"force_apt_get", "lock_timeout", "use", "state",
}

func (it *Item) enabled(arg string) bool {
	v := it.Args.Lookup(arg)
	on, isBool := playbook.ToBool(v)
	return on || !isBool && value.Truth(v) && v != "0"
}

func (it *Item) managesPackages() bool { return slices.Contains(packageModules, it.base()) }

// refreshes reports whether the item may refresh the lists of packages.
func (it *Item) refreshes() bool {
	return it.managesPackages() && slices.ContainsFunc([]string{"update_cache", "update-cache", "cache_valid_time"}, it.enabled)
}

// makecacheCommand matches a whole command that only refreshes the lists of dnf.
var makecacheCommand = lazyregexp.New(`^(dnf|yum)( -[\w*.=-]+)* makecache( -[\w*.=-]+)*$`)

// isRefreshCommand reports whether the item is such a command, with changed_when: false.
func (it *Item) isRefreshCommand() bool {
	return it.short() == "command" && it.Args != nil && it.silenced() && makecacheCommand.MatchString(it.commandLine())
}

// onlyRefreshes reports whether the item does nothing but refresh or clean the cache of a package manager.
func (it *Item) onlyRefreshes() bool {
	if it.isRefreshCommand() {
		return true
	}
	if !it.managesPackages() || it.state() == "fixed" {
		return false
	}
	for name := range it.Args.All() {
		if !slices.Contains(cacheArguments, value.Str(name)) && it.enabled(value.Str(name)) {
			return false
		}
	}
	return it.refreshes() || it.enabled("clean") || it.enabled("autoclean")
}

// upgrades reports whether what the item does depends on the lists of packages.
func (it *Item) upgrades() bool {
	return it.managesPackages() && (it.state() == "latest" || it.enabled("upgrade"))
}

// followsPackages reports whether other changes of packages may give a converged item something to do.
func (it *Item) followsPackages() bool {
	return it.upgrades() || it.managesPackages() && it.enabled("autoremove")
}

// lacksAptLibrary reports whether an item failed because check mode does not install python3-apt, as a
// run does.
func lacksAptLibrary(it *Item) bool {
	return strings.Contains(value.Str(it.Outcome.Value.Lookup("msg")), "must be installed to use check mode")
}
