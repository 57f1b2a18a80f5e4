package pending

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"volant/hostagent/modules/packages"
	"volant/internal/updates"
)

// dnfDialect holds what differs between dnf 4 and dnf5.
type dnfDialect struct {
	cache      string   // the default directory of the lists
	log        string   // the default path of the log
	options    []string // for every command
	unlocked   []string // options that turn off excludes, version locks and priorities
	advisories []string // the command that lists security advisories with their dates
	// omitsRenamed is set if check-update may leave out a package that replaces one of another
	// name.
	omitsRenamed bool
}

// samePriority keeps a preferred repository from hiding the newer versions of the others.
const samePriority = "--setopt=*.priority=99"

var dnfDialects = map[string]dnfDialect{
	"dnf": {
		cache: "/var/cache/dnf",
		log:   "/var/log/dnf.log",
		// These plugins write files or contact a server on every run.
		options:    []string{"--disableplugin=subscription-manager,product-id,upload-profile,generate_completion_cache", "--color=never"},
		unlocked:   []string{"--disableexcludes=all", "--disableplugin=versionlock", samePriority},
		advisories: []string{"--verbose", "updateinfo", "list", "--security"},
	},
	"dnf5": {
		cache:        "/var/cache/libdnf5",
		log:          "/var/log/dnf5.log",
		options:      []string{"--disable-plugin=rhsm,actions"},
		unlocked:     []string{"--setopt=disable_excludes=*", samePriority},
		advisories:   []string{"advisory", "list", "--security"},
		omitsRenamed: true,
	},
}

// updatesFound is the exit code of `dnf check-update` if there are updates.
const updatesFound = 100

// dnfCache returns the directory of the host's lists.
func (h *Host) dnfCache() string {
	config, _ := readHead("/etc/dnf/dnf.conf") // dnf reports it if that is an error
	return dnfCacheDir(config, dnfDialects[h.manager].cache)
}

// dnfSource returns the directory of the lists to use, and the failures of their refreshes.
func (h *Host) dnfSource() (cache string, failures map[string]time.Time) {
	if h.fresh != "" {
		return h.freshLists(), nil
	}
	log := dnfDialects[h.manager].log
	return h.dnfCache(), failedRefreshes(log+".1", log)
}

func (h *Host) dnfUpdates(ctx context.Context) (listing, error) {
	cache, failures := h.dnfSource()
	state := func() string {
		_, database := packages.RPMStamp()
		files := identities(cache+"/*/repodata/*", cache+"/*/attrs/*", "/etc/dnf/*", "/etc/dnf/*/*", "/etc/yum/*/*", "/etc/*.repos.d/*", "/usr/share/dnf5/*/*")
		return fmt.Sprint(database[0].Key(), database[1].Key(), database[2].Key(), files, failures)
	}
	found, err := h.cached(state, func(dir string) (listing, error) { return h.askDnf(ctx, dir) })
	found.Doubts.add(DoubtFrozen, releaseLock(""), true)
	return found, err
}

// privateDnf returns the command line of a dnf that has its lists in cache, and its logs, locks and
// history in dir.
func (h *Host) privateDnf(cache, dir string) []string {
	return slices.Concat([]string{
		h.manager, "--setopt=cachedir=" + cache, "--setopt=system_cachedir=" + cache,
		"--setopt=logdir=" + dir, "--setopt=persistdir=" + dir, "--setopt=*.skip_if_unavailable=0",
	}, dnfDialects[h.manager].options)
}

// dnfView makes a view of the lists in dir, and returns the command line of a dnf that uses it.
func (h *Host) dnfView(ctx context.Context, dir string) ([]string, dnfLists, error) {
	view := filepath.Join(dir, "cache")
	if err := os.Mkdir(view, 0o700); err != nil {
		return nil, dnfLists{}, fmt.Errorf("creating a temporary directory: %w", err)
	}
	dnf := append(h.privateDnf(view, dir), "--cacheonly")
	repolist, err := h.run(ctx, slices.Concat(dnf, []string{"--quiet", "repolist"}))
	if err != nil {
		return nil, dnfLists{}, err
	}
	cache, failures := h.dnfSource()
	lists, err := linkDnfLists(parseRepolist(string(repolist.Stdout)), cache, view, failures)
	return dnf, lists, err
}

// askDnf runs dnf on a view of its cache in dir.
func (h *Host) askDnf(ctx context.Context, dir string) (listing, error) {
	var found listing
	dialect := dnfDialects[h.manager]
	dnf, lists, err := h.dnfView(ctx, dir)
	if err != nil {
		return found, err
	}
	found.ListsTime = lists.refreshed
	if err := checkAge(lists.refreshed, h.call.LocalNow()); err != nil {
		return found, err
	}
	database, err := h.run(ctx, []string{"rpm", "-qa", "--qf", `%{NAME}\t%{ARCH}\t%|EPOCH?{%{EPOCH}:}|%{VERSION}-%{RELEASE}\t%{VENDOR}\n`})
	if err != nil {
		return found, err
	}
	installed := parseInstalled(string(database.Stdout))
	unlocked := slices.Concat(dnf, dialect.unlocked)
	ofDistribution, err := h.distributionRepos(ctx, unlocked)
	if err != nil {
		return found, err
	}
	all, err := h.offers(ctx, unlocked)
	if err != nil {
		return found, err
	}

	var allowed []rpmPackage
	if len(all) > 0 {
		if allowed, err = h.offers(ctx, dnf); err != nil {
			return found, err
		}
	}
	var advisories []advisory
	if len(all) > 0 && len(lists.advisories) > 0 {
		if advisories, err = h.securityAdvisories(ctx, unlocked, all, installed); err != nil {
			return found, err
		}
	}
	found.Updates = mergeUpdates(allowed, all, installed, advisories)
	found.Security = securityStatus(all, installed, lists.advisories)
	found.Capped = cappedUpdates(found.Updates, all)
	found.Doubts.add(DoubtFrozen, frozenDistribution(lists, ofDistribution, installed, h.call.LocalNow()), true)
	return found, nil
}

// cappedUpdates returns the names of the updates of which all has a newer version. An exclude may
// allow one security update and block the next, and dnf5 then installs neither.
func cappedUpdates(merged []updates.Update, all []rpmPackage) (names []string) {
	for _, u := range merged {
		isNewer := func(p rpmPackage) bool {
			return p.name == u.Name && p.arch == u.Arch && packages.CompareRPM(p.version, u.Available) > 0
		}
		if slices.ContainsFunc(all, isNewer) {
			names = append(names, u.Name)
		}
	}
	return names
}

// securityAdvisories returns the advisories for installed packages and for their replacements.
func (h *Host) securityAdvisories(ctx context.Context, dnf []string, offers []rpmPackage, installed map[string][]rpmPackage) ([]advisory, error) {
	ran, err := h.run(ctx, slices.Concat(dnf, dnfDialects[h.manager].advisories))
	if err != nil {
		return nil, err
	}
	advisories := parseAdvisories(string(ran.Stdout))
	if !slices.ContainsFunc(offers, func(p rpmPackage) bool { return isReplacement(p, installed) }) {
		return advisories, nil
	}

	// dnf lists advisories only for the names and architectures of installed packages.
	fixes, err := h.securityFixes(ctx, dnf, offers)
	if err != nil {
		return nil, err
	}
	return append(advisories, replacementAdvisories(fixes, installed)...), nil
}

// securityFixes returns the offered packages that a security advisory names.
func (h *Host) securityFixes(ctx context.Context, dnf []string, offers []rpmPackage) ([]rpmPackage, error) {
	if !dnfDialects[h.manager].omitsRenamed {
		return h.checkUpdate(ctx, dnf, "--security")
	}

	ran, err := h.run(ctx, slices.Concat(dnf, []string{"--quiet", "repoquery", "--security", `--qf=%{name}.%{arch}\n`}))
	if err != nil {
		return nil, err
	}
	names := strings.Fields(string(ran.Stdout))
	return slices.DeleteFunc(slices.Clone(offers), func(p rpmPackage) bool { return !slices.Contains(names, p.name+"."+p.arch) }), nil
}

// isReplacement reports whether an update has another name or architecture than what it replaces.
func isReplacement(offer rpmPackage, installed map[string][]rpmPackage) bool {
	hasSameArch := slices.ContainsFunc(installed[offer.name], func(p rpmPackage) bool { return p.arch == offer.arch })
	return offer.replaces != "" || !hasSameArch
}

// replacementAdvisories returns an undated advisory for each fix that replaces another package.
func replacementAdvisories(fixes []rpmPackage, installed map[string][]rpmPackage) []advisory {
	var advisories []advisory
	for _, fix := range fixes {
		if isReplacement(fix, installed) {
			advisories = append(advisories, advisory{name: fix.name, arch: fix.arch, version: fix.version})
		}
	}
	return advisories
}

// offers returns the packages that update or replace installed ones.
func (h *Host) offers(ctx context.Context, dnf []string) ([]rpmPackage, error) {
	offered, err := h.checkUpdate(ctx, dnf)
	if err != nil || !dnfDialects[h.manager].omitsRenamed {
		return offered, err
	}

	ran, err := h.run(ctx, slices.Concat(dnf, []string{"--quiet", "list", "--obsoletes"}))
	if err != nil {
		return nil, err
	}
	renamed, ok := parseCheckUpdate(string(ran.Stdout))
	if !ok {
		return nil, errors.New("the output of dnf list has an unknown format")
	}
	// It lists every version of a replacement, and mergeUpdates takes the first.
	slices.SortStableFunc(renamed, func(a, b rpmPackage) int { return packages.CompareRPM(b.version, a.version) })
	return append(offered, renamed...), nil
}

func (h *Host) checkUpdate(ctx context.Context, dnf []string, filters ...string) ([]rpmPackage, error) {
	ran, err := h.run(ctx, slices.Concat(dnf, []string{"--quiet", "check-update"}, filters), updatesFound)
	if err != nil {
		return nil, err
	}
	offered, ok := parseCheckUpdate(string(ran.Stdout))
	if !ok || (len(offered) > 0) != (ran.RC == updatesFound) {
		return nil, errors.New("the output of dnf check-update has an unknown format")
	}
	return offered, nil
}

// mergeUpdates returns the updates that dnf allows, and as held ones the others of all.
func mergeUpdates(allowed, all []rpmPackage, installed map[string][]rpmPackage, advisories []advisory) []updates.Update {
	var merged []updates.Update
	seen := map[string]bool{}
	for i, offer := range slices.Concat(allowed, all) {
		key := offer.name + "." + offer.arch
		if seen[key] {
			continue
		}
		seen[key] = true
		update := updates.Update{Name: offer.name, Arch: offer.arch, Installed: installedVersion(installed, offer), Available: offer.version}
		if len(installed[offer.name]) == 0 {
			update.Replaces = offer.replaces
		}
		if i >= len(allowed) {
			update.Blocked = updates.Held
		}
		for _, a := range advisories {
			if a.name != offer.name || a.arch != offer.arch {
				continue
			}
			// A newer version than the offered one belongs to another module stream, or is held.
			lacking := offer.replaces != "" || packages.CompareRPM(a.version, update.Installed) > 0
			offered := slices.ContainsFunc(all, func(p rpmPackage) bool {
				return p.name == a.name && packages.CompareRPM(a.version, p.version) <= 0
			})
			if lacking && offered {
				update.Security, update.Since = true, older(update.Since, a.date)
			}
		}
		merged = append(merged, update)
	}
	return merged
}

// installedVersion returns the newest version of the package that offer updates or replaces.
func installedVersion(installed map[string][]rpmPackage, offer rpmPackage) string {
	candidates := installed[offer.name]
	if len(candidates) == 0 {
		candidates = installed[offer.replaces]
	}
	sameArch := slices.DeleteFunc(slices.Clone(candidates), func(p rpmPackage) bool { return p.arch != offer.arch })
	if len(sameArch) > 0 { // otherwise it changes from or to noarch
		candidates = sameArch
	}
	if len(candidates) == 0 {
		return ""
	}
	return slices.MaxFunc(candidates, func(a, b rpmPackage) int { return packages.CompareRPM(a.version, b.version) }).version
}

// securityStatus is unknown if no repository has advisories, or if the distribution's own updates
// come from one without them, as on CentOS Stream. Those of third parties rarely have any.
func securityStatus(offers []rpmPackage, installed map[string][]rpmPackage, hasAdvisories map[string]bool) updates.Status {
	vendor := func(name string) string {
		if len(installed[name]) == 0 {
			return ""
		}
		return installed[name][0].vendor
	}
	for _, offer := range offers {
		ofDistribution := vendor("rpm") != "" && strings.EqualFold(vendor(offer.name), vendor("rpm"))
		if len(hasAdvisories) == 0 || (ofDistribution && !hasAdvisories[offer.repo]) {
			return updates.Status{Reason: "the repository " + offer.repo + " has no security advisories"}
		}
	}
	return updates.Status{Known: true}
}
