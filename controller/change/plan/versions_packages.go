package plan

import (
	"slices"
	"strings"

	"volant/controller/report/record"
	"volant/internal/lazyregexp"
	"volant/internal/transaction"
)

// Versions says what apply guarantees about the packages of an entry.
type Versions string

// The guarantees. Plans of 0.4.0 have none.
const (
	VersionsFixed    Versions = "fixed"          // apply installs the listed versions, or nothing
	VersionsAtApply  Versions = "known_at_apply" // the first host that installs them fixes them in a rollout
	VersionsNotFixed Versions = "not_fixed"      // only in recorded plans of 0.5.0, for an older agent
)

// caveatSources is the value of Entry.Caveat after a change of repositories, pins or holds.
const caveatSources = "follows a change of the package sources"

// caveatAutoremove is the value of Entry.Caveat after an autoremove that is expected to have work.
const caveatAutoremove = "follows an autoremove"

// caveatSkipped is the value of Entry.Caveat for PackageTrial.SkippedRepository.
const caveatSkipped = "may miss updates, because a repository is unavailable"

// PackageTrial is what a host has reported about an item of apt or dnf.
type PackageTrial struct {
	// Resolved says that Changes are complete, and are from fresh lists if the item needs those.
	Resolved  bool
	Changes   []transaction.Change
	Checksums transaction.Checksums
	// Platform is the host's distribution and architecture. It is "" if the item names a version,
	// since that may differ by host on purpose.
	Platform string
	// SkippedRepository says that Changes lack the packages of an unavailable repository.
	SkippedRepository bool

	versions Versions
	follows  bool
	unneeded []string // see Observed.Unneeded
}

// packageLists is what earlier tasks do to the packages that a host can get.
type packageLists struct {
	refreshed, sourcesChanged bool
	unneeded                  []string // what an autoremove would find
	// autoremoved are the packages that an autoremove is expected to remove. Each task is simulated
	// on the installed packages, so a later one does not show that it needs them back.
	autoremoved []string
}

var (
	versionedModules = []string{"apt", "dnf", "dnf5", "yum", "package"}
	sourceModules    = []string{
		"apt_repository", "deb822_repository", "dpkg_selections", "yum_repository", "yum_versionlock", "dnf_versionlock", "dnf_config_manager",
		"copr", "rhsm_repository", "rhsm_release", "redhat_subscription",
	}
	sourcePath    = lazyregexp.New(`/etc/(apt/(sources|preferences)|yum\.repos\.d|(dnf|yum)/(vars|modules\.d|plugin|dnf\.conf)|yum\.conf)`)
	sourceCommand = lazyregexp.New(`add-apt-repository|apt-add-repository|apt-mark\s+(un)?hold|config-manager|subscription-manager|extrepo\s|` +
		`\bcrb enable|\b(dnf|yum)\b.*\s(module|copr|versionlock)\s|\b(curl|wget)\b.*\|.*sh\b`)
	refreshCommand = lazyregexp.New(`\b(apt|apt-get|aptitude)\b[^;&|]*\supdate\b|\b(dnf|yum)\b[^;&|]*\s(makecache|clean)\b`)
	// sourcePackage matches the packages that add a repository, such as epel-release.
	sourcePackage = lazyregexp.New(`(^|-)(release|repos?|keyring)\b`)
)

// note records an item. changes says that it is expected to change the host.
func (l *packageLists) note(it *Item, changes bool) {
	module, line := it.base(), ""
	if commands[module] && it.Args != nil {
		line = it.commandLine()
	}
	l.refreshed = l.refreshed || it.refreshes() || it.isRefreshCommand() || (changes && refreshCommand.MatchString(line))
	if !changes || l.sourcesChanged {
		return
	}

	paths, names := it.subjects("dest", "path", "name", "pkg", "deb")
	installs := slices.Contains(versionedModules, module) && !(transaction.Arguments{Dict: it.Args}).Removes()
	l.sourcesChanged = slices.Contains(sourceModules, module) || sourceCommand.MatchString(line) ||
		slices.ContainsFunc(append(paths, line), sourcePath.MatchString) ||
		(installs && slices.ContainsFunc(slices.Concat(paths, names), addsSource))
}

// addsSource reports whether the name, file or URL of a package suggests that it adds a repository.
func addsSource(name string) bool {
	name = name[strings.LastIndexByte(name, '/')+1:]
	return sourcePackage.MatchString(name) && name != "lsb-release"
}

// ListsRefreshed reports whether an earlier task refreshes the package lists of the item's host.
func (c *Collector) ListsRefreshed(it *Item) bool {
	c.mu.RLock()
	defer c.mu.RUnlock()
	h := c.hosts[it.target()]
	return h != nil && h.pending.lists.refreshed
}

func (t *Trial) resolvedPackages() bool { return t.Packages != nil && t.Packages.Resolved }

// classifyVersions decides whether the versions of an item's packages are fixed, and adjusts its
// finding.
func (p *pending) classifyVersions(it *Item, t *Trial, f finding) finding {
	args := transaction.Arguments{Dict: it.Args}
	unevaluated := f.class != "" && !t.evaluated(it) && slices.Contains(versionedModules, it.base())
	if t.Packages == nil && unevaluated && !it.onlyRefreshes() && !args.LeavesHost() {
		t.Packages = &PackageTrial{}
	}
	trial := t.Packages
	if trial == nil {
		return f
	}

	mayNeedRemoved := p.lists.mayNeedRemoved(it, t)
	p.followUnneeded(it, t)
	_, names := it.subjects(transaction.NameArguments...)
	mayBeRemoved := p.removal && p.hasName(names, "")
	mayMissUpdates := trial.SkippedRepository && args.DependsOnLists()
	switch {
	case !trial.Resolved || t.Known != nil || !t.evaluated(it):
		trial.versions = VersionsAtApply
	case p.lists.sourcesChanged && !args.Removes() && (t.Changed || args.DependsOnLists()):
		trial.versions = VersionsAtApply
		return finding{class: ClassAtApply, caveat: caveatSources, result: Uncertainty{Level: Unknown, Reason: caveatSources}}
	case mayNeedRemoved:
		trial.versions = VersionsAtApply
		return finding{class: ClassAtApply, caveat: caveatAutoremove, result: Uncertainty{Level: Unknown, Reason: caveatAutoremove}}
	case mayMissUpdates && !t.Changed:
		trial.versions = VersionsAtApply
		return finding{class: ClassAtApply, caveat: caveatSkipped, result: Uncertainty{Level: Unknown, Reason: caveatSkipped}}
	case !t.Changed && (!args.DependsOnLists() || mayBeRemoved): // only an earlier task can give it work
		trial.versions = VersionsAtApply
	default:
		trial.versions, trial.follows = VersionsFixed, p.broad
	}
	return f
}

// bindVersions adds the packages of an item to its binding. They replace the digest of its diff,
// which names the lists that it was computed from.
func (b *Binding) bindVersions(t *PackageTrial) {
	if t == nil {
		return
	}
	b.Effect = ""
	if b.Versions = t.versions; b.Versions == VersionsFixed {
		b.Packages, b.Follows = transaction.Format(t.Changes), t.follows
		b.Checksums, b.Platform = t.Checksums.Format(t.Changes), t.Platform
	}
}

// observeVersions adds the packages of an item to its entry.
func (o *Observed) observeVersions(it *Item, t *Trial) {
	if t.Packages == nil || t.NoLog {
		return
	}
	args := transaction.Arguments{Dict: it.Args}
	onlyRemoves := args.Removes() || (args.Enabled("autoremove") && len(args.Names()) == 0 && !args.Upgrades())
	switch {
	case t.Packages.versions == VersionsFixed:
		o.Versions, o.PackageVersions, o.Packages = VersionsFixed, transaction.Format(t.Packages.Changes), ""
	case !onlyRemoves:
		o.Versions = t.Packages.versions
	}
	o.MoreRemovals = t.Packages.follows && (args.Removes() || args.Enabled("autoremove"))
	o.Unneeded = strings.Join(t.Packages.unneeded, ", ")
}

// PlannedPackages is what a plan allows an item of apt or dnf.
type PlannedPackages struct {
	// Fixed is false if the versions are known only at apply.
	Fixed     bool
	Changes   []transaction.Change
	Checksums transaction.Checksums
	Follows   bool
}

// Packages returns what the plan allows an item. One that it does not list may change no package.
func (h *Hold) Packages(it *Item) PlannedPackages {
	host := it.Host
	h.mu.Lock()
	if h.borrowed[[2]string{host, it.ID}] {
		host = h.outside[it.ID]
	}
	h.mu.Unlock()

	open := h.failed[it.Host] || h.anyTerms(host, it.ID, it.Module, it.Within) != nil
	text := it.arguments(it.terms())
	for _, b := range h.bindings[host][it.ID] {
		switch same := b.Unknown == "" && b.Args != "" && h.key.digestLike(b.Args, text, text) == b.Args; {
		case same && b.Versions == VersionsFixed:
			changes, _ := transaction.Parse(b.Packages) // Decode has validated them
			return PlannedPackages{Fixed: true, Changes: changes, Checksums: transaction.ParseChecksums(b.Checksums), Follows: b.Follows}
		case same || b.Unknown != "":
			open = true
		}
	}
	if open {
		return PlannedPackages{}
	}
	return PlannedPackages{Fixed: true, Changes: namedUpgrades(h.bindings[host][it.ID], it)}
}

// namedUpgrades returns the changes of a binding that upgrades a package which the item, with other
// arguments, also asks to upgrade. With these available, the item is refused. Without them, it
// would find no update and succeed.
func namedUpgrades(bindings []*Binding, it *Item) []transaction.Change {
	args := transaction.Arguments{Dict: it.Args}
	if !args.DependsOnLists() {
		return nil
	}

	named := map[string]bool{}
	for _, name := range args.Names() {
		named[name] = true
	}
	isNamedUpgrade := func(c transaction.Change) bool { return named[c.Name] && c.Old != "" && c.New != "" }
	for _, b := range bindings {
		changes, _ := transaction.Parse(b.Packages) // Decode has validated them
		if slices.ContainsFunc(changes, isNamedUpgrade) {
			return changes
		}
	}
	return nil
}

// otherPackages returns how the packages of a binding differ from the planned ones.
func otherPackages(planned, now *Binding) difference {
	before, _ := transaction.Parse(planned.Packages) // both are validated
	after, _ := transaction.Parse(now.Packages)
	for _, c := range after {
		if !slices.Contains(before, c) {
			return difference{text: otherEffect, detail: " (not planned: " + c.Name + " " + versionsText(c) + ")", explained: true}
		}
	}
	return difference{text: otherEffect, omitted: withoutChanges(before, after), explained: true, partlyMade: true}
}

func withoutChanges(changes, others []transaction.Change) []transaction.Change {
	return slices.DeleteFunc(slices.Clone(changes), func(c transaction.Change) bool { return slices.Contains(others, c) })
}

// packageStates says why a task no longer makes some of its planned changes.
type packageStates struct{ made, held []transaction.Change }

// NotePackages notes the planned changes that an item may omit because they are already made, and
// those that a hold of apt-mark blocks.
func (h *Hold) NotePackages(it *Item, made, held []transaction.Change) {
	h.mu.Lock()
	defer h.mu.Unlock()
	key := [2]string{it.Host, it.ID}
	states := h.packages[key]
	h.packages[key] = packageStates{made: append(states.made, made...), held: append(states.held, held...)}
}

// describe returns the detail of a difference for omitted changes, or "" if all of them are made.
func (s packageStates) describe(omitted []transaction.Change) string {
	missing := withoutChanges(omitted, s.made)
	if len(missing) == 0 {
		return ""
	}

	var parts []string
	others := withoutChanges(missing, s.held)
	if held := withoutChanges(missing, others); len(held) > 0 {
		parts = append(parts, "blocked by apt-mark hold: "+transaction.List(held))
	}
	if len(others) > 0 {
		parts = append(parts, "held, excluded or changed since the plan: "+transaction.List(others))
	}
	return " (" + strings.Join(parts, "; ") + ")"
}

// Hide masks the secrets in a message of a host.
func (c *Collector) Hide(message string) string { return c.hide(message) }

// HasPackages reports whether the plan lets a task of apt or dnf change a host.
func (p *Plan) HasPackages() bool {
	return slices.ContainsFunc(p.Bindings, func(b Binding) bool { return b.Versions != "" })
}

// Downloads returns the sorted hosts on which the plan installs fixed versions.
func (p *Plan) Downloads() []string {
	var places []int
	for _, b := range p.Bindings {
		changes, _ := transaction.Parse(b.Packages) // Decode has validated them
		if slices.ContainsFunc(changes, func(c transaction.Change) bool { return c.New != "" }) {
			places = append(places, record.Numbers(b.Hosts, len(p.Report.Hosts))...)
		}
	}
	hosts := make([]string, len(places))
	for i, place := range places {
		hosts[i] = p.Report.Hosts[place]
	}
	return union(hosts, nil)
}

// Packages returns the changes of packages with fixed versions by host, in the order of the tasks.
// A host whose tasks of apt or dnf fix none has an empty list. Delegated tasks are left out.
func (r *Report) Packages() map[string][]transaction.Change {
	return r.packagesOf(func(Entry) bool { return true })
}

// CertainPackages is Packages without the tasks that apply may skip.
func (r *Report) CertainPackages() map[string][]transaction.Change {
	return r.packagesOf(func(e Entry) bool { return e.Class == ClassChange })
}

// ChangesPackages reports whether Packages has a task that is expected to have work.
func (r *Report) ChangesPackages() bool {
	hasWork := func(e Entry) bool {
		isEmpty := e.Observed.Versions == VersionsFixed && e.Observed.PackageVersions == ""
		return !e.Precaution && !isEmpty
	}
	return len(r.packagesOf(hasWork)) > 0
}

func (r *Report) packagesOf(selects func(Entry) bool) map[string][]transaction.Change {
	packages := map[string][]transaction.Change{}
	for _, e := range r.Entries {
		if e.Observed.Versions == "" || e.Delegate != "" || !selects(e) {
			continue
		}
		changes, _ := transaction.Parse(e.Observed.PackageVersions) // a damaged list counts as unknown
		for _, host := range e.Hosts {
			packages[host] = append(packages[host], changes...)
		}
	}
	return packages
}
