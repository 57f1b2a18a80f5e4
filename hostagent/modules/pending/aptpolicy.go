package pending

import (
	"slices"
	"strconv"
	"strings"

	"volant/hostagent/modules/packages"
	"volant/internal/updates"
)

// aptPolicy is what `apt-cache policy` says about a package.
type aptPolicy struct {
	installed, candidate string
	versions             []*aptVersion // the newest first
}

type aptVersion struct {
	version      string
	priority     int
	listPriority int // the highest of its lists
	lists        []string
	phased       bool
}

// parsePolicies returns the policies by the names that apt prints, such as libc6 and libc6:i386.
func parsePolicies(output string) map[string]*aptPolicy {
	policies := map[string]*aptPolicy{}
	policy, version := &aptPolicy{}, &aptVersion{}
	for line := range strings.Lines(output) {
		line = strings.Replace(line, " *** ", "     ", 1) // marks the installed version
		words := strings.Fields(line)
		indent := len(line) - len(strings.TrimLeft(line, " "))
		switch {
		case len(words) == 1 && indent == 0:
			policy = &aptPolicy{}
			policies[strings.TrimSuffix(words[0], ":")] = policy
		case len(words) < 2:
		case words[0] == "Installed:":
			policy.installed = words[1]
		case words[0] == "Candidate:":
			policy.candidate = words[1]
		case indent == 5:
			version = &aptVersion{version: words[0], phased: strings.Contains(line, "(phased ")}
			version.priority, _ = strconv.Atoi(words[1])
			policy.versions = append(policy.versions, version)
		case indent > 5:
			priority, _ := strconv.Atoi(words[0])
			if len(version.lists) == 0 || priority > version.listPriority {
				version.listPriority = priority
			}
			version.lists = append(version.lists, strings.Join(words[1:], " "))
		}
	}
	return policies
}

// update returns the update of a package, if it has one. Blocked is what would explain it if an
// upgrade left it out. security holds the lists of security updates.
func (p *aptPolicy) update(pkg debPackage, security map[string]bool) (updates.Update, bool) {
	fixesSecurity := func(v *aptVersion) bool {
		return slices.ContainsFunc(v.lists, func(list string) bool { return security[list] })
	}
	update := updates.Update{Name: pkg.Name, Arch: pkg.Arch, Installed: p.installed}
	var newer []*aptVersion
	for _, v := range p.versions {
		if packages.CompareDeb(v.version, p.installed) > 0 {
			newer = append(newer, v)
		}
	}
	at := slices.IndexFunc(newer, func(v *aptVersion) bool { return v.version == p.candidate })
	if at < 0 {
		// Newer versions from backports and other releases are not updates, so a version counts
		// only if the package has a pin of its own, or if it is a security update.
		const ordinary = 500
		pinned := slices.ContainsFunc(p.versions, func(v *aptVersion) bool { return v.priority != v.listPriority })
		at = slices.IndexFunc(newer, func(v *aptVersion) bool { return fixesSecurity(v) || (pinned && v.listPriority >= ordinary) })
		update.Blocked = updates.Pinned
	}
	if at < 0 {
		return update, false
	}
	update.Available = newer[at].version
	update.Security = slices.ContainsFunc(newer, fixesSecurity)
	switch {
	case pkg.held:
		update.Blocked = updates.Held
	case newer[at].phased:
		update.Blocked = updates.Phased
	}
	return update, true
}

// AptPriorities returns the priorities in the output of `apt-cache policy`, by package and version.
func AptPriorities(output string) map[string]map[string]int {
	all := map[string]map[string]int{}
	for name, policy := range parsePolicies(output) {
		all[name] = map[string]int{}
		for _, v := range policy.versions {
			if other, seen := all[name][v.version]; !seen || v.priority > other {
				all[name][v.version] = v.priority
			}
		}
	}
	return all
}
