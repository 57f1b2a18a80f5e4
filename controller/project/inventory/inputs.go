package inventory

import "strings"

// PatternInputs returns the groups and hosts on which the result of patterns depends. A name that
// the inventory lacks is in both lists. The group "*" stands for all groups.
func (inv *Inventory) PatternInputs(patterns ...string) (groups, hosts []string) {
	onlyNarrows := true
	for _, pattern := range SplitPatterns(patterns...) {
		name := strings.TrimLeft(pattern, "!&")
		onlyNarrows = onlyNarrows && name != pattern
		if m := subscript.FindStringSubmatch(name); m != nil {
			name = m[1]
		}
		if strings.ContainsAny(name, "~*?[") {
			return []string{"*"}, nil
		}
		isGroup, isHost := inv.groups[name] != nil, inv.hosts[name] != nil || isLocal(name)
		if isGroup || !isHost {
			groups = append(groups, name)
		}
		if isHost || !isGroup {
			hosts = append(hosts, name)
		}
	}
	if onlyNarrows {
		groups = append(groups, "all")
	}
	return groups, hosts
}

// IsEnrollmentVariable reports whether a variable of an enrolled host changes by itself: when the
// host reconnects or is rebuilt, or with the server that runs the job.
func IsEnrollmentVariable(name string) bool {
	switch name {
	case "volant_seen", "volant_address", "volant_system", "volant_agent_key", "volant_relay":
		return true
	}
	return false
}
