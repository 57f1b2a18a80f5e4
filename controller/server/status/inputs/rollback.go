package inputs

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"volant/controller/report/record"
)

// View is what the hosts of a job get from one state of its project.
type View struct {
	listing  record.Listing
	groups   map[string][]string // sorted, by host; it has every host
	groupSet map[string]string   // the same, joined
	selected map[string]bool

	hostsByGroupSet map[string]int
}

// NewView returns the view of a listing of record.EffectiveVariables. The plays select some hosts.
func NewView(l record.Listing, selected []string) *View {
	v := &View{listing: l, groups: NewInventory(l, nil).groups, groupSet: map[string]string{}, selected: map[string]bool{}}
	v.hostsByGroupSet = map[string]int{}
	for host, groups := range v.groups {
		v.groupSet[host] = strings.Join(groups, "\x00")
		v.hostsByGroupSet[v.groupSet[host]]++
	}
	for _, host := range selected {
		v.selected[host] = true
	}
	return v
}

func (v *View) has(host string) bool {
	_, ok := v.groups[host]
	return ok
}

// digests returns the digests of a variable by host.
func (v *View) digests(name string) map[string]string {
	byHost := map[string]string{}
	for digest, ranges := range v.listing.Values[name] {
		for _, host := range namesOf(ranges, v.listing.Hosts) {
			byHost[host] = digest
		}
	}
	return byHost
}

// Rollback has the views that tell whether a rollback is safe. It runs the files of an earlier
// release with the inventory sources of the present commit, and that combination has never run.
type Rollback struct {
	Earlier, Present, Combined *View
	// PresentAgain is a later listing of Present, or nil. A variable that differs between the two
	// changes by itself, as a time in a dynamic inventory does, and is not compared.
	PresentAgain *View
	// Replaced has the hosts that run a revision that the rollback replaces.
	Replaced map[string]bool
	// Private says that a refusal names only the hosts that the job selects or has selected.
	Private bool
}

// Refusal says why the rollback must not start and what to do about it, or returns "".
func (r Rollback) Refusal() string {
	if name, hosts := ConnectionChange(r.Combined, r.Present); name != "" {
		return fmt.Sprintf("The rollback could reach the wrong machine: for %s, it would have another %s than the present commit. "+
			"Revert the commits, keep the present connection settings, and run the job.", r.list(hosts), name)
	}
	if why := r.selectionRefusal(); why != "" {
		return why
	}

	for _, name := range variableNames(r.Earlier, r.Present, r.Combined) {
		if strings.HasPrefix(name, record.ConnectionPrefix) {
			continue
		}
		if hosts := r.hostsWithWrongValue(name); len(hosts) > 0 {
			return fmt.Sprintf("The variable %.100q has been moved or removed since that release, so on %s the rollback would not have its value. "+
				"Define it in the inventory source as that release did, or revert the commits and run the job.", name, r.list(hosts))
		}
	}
	return ""
}

// Unselected returns the sorted hosts of the inventory that keep a replaced revision, because the
// rollback does not select them.
func (r Rollback) Unselected() (hosts []string) {
	for host := range r.Replaced {
		if r.Combined.has(host) && !r.Combined.selected[host] {
			hosts = append(hosts, host)
		}
	}
	slices.Sort(hosts)
	return hosts
}

// ConnectionChange returns a variable or a setting by which two views reach hosts differently, and
// those hosts, sorted. Hosts that no play selects count too, since tasks can be delegated to them.
func ConnectionChange(a, b *View) (name string, hosts []string) {
	for _, key := range variableNames(a, b) {
		name, isConnection := strings.CutPrefix(key, record.ConnectionPrefix)
		if !isConnection {
			continue
		}

		inA, inB := a.digests(key), b.digests(key)
		ofPlay := strings.HasSuffix(key, record.PlaySuffix)
		for host := range keysOf(inA, inB) {
			inBoth := a.has(host) && b.has(host)
			if ofPlay {
				inBoth = a.selected[host] && b.selected[host]
			}
			if inBoth && inA[host] != inB[host] {
				hosts = append(hosts, host)
			}
		}
		if len(hosts) > 0 {
			slices.Sort(hosts)
			return name, hosts
		}
	}
	return "", nil
}

// selectionRefusal is Refusal for groups, and for the hosts that the plays select.
func (r Rollback) selectionRefusal() string {
	const otherwise = ", or revert the commits and run the job."
	isGone := func(host string) bool { return !r.Combined.has(host) }
	for _, group := range slices.Sorted(maps.Keys(r.Earlier.listing.Groups)) {
		if _, exists := r.Combined.listing.Groups[group]; exists {
			continue
		}
		members := slices.DeleteFunc(namesOf(r.Earlier.listing.Groups[group], r.Earlier.listing.Hosts), isGone)
		if len(members) > 0 {
			slices.Sort(members)
			return fmt.Sprintf("The inventory no longer has the group %.100q, in which that release finds %s. Put them in that group again",
				group, r.list(members)) + otherwise
		}
	}

	missed := slices.DeleteFunc(r.Unselected(), func(host string) bool { return !r.Earlier.selected[host] || !r.Present.selected[host] })
	if len(missed) > 0 {
		return fmt.Sprintf("With the present inventory, the plays of that release no longer select %s. Restore the earlier groups in the inventory",
			r.list(missed)) + otherwise
	}

	var foreign []string
	for host := range r.Combined.selected {
		if r.Present.has(host) && !r.Present.selected[host] && !r.Earlier.selected[host] {
			foreign = append(foreign, host)
		}
	}
	if len(foreign) > 0 {
		slices.Sort(foreign)
		return fmt.Sprintf("With the present inventory, the plays of that release select %s, which neither it nor the present commit does. "+
			"Restore the earlier groups in the inventory", r.list(foreign)) + otherwise
	}
	return ""
}

// hostsWithWrongValue returns the sorted hosts on which the rollback would give a variable a value
// that comes from neither commit, or would lose it. Hosts that no play selects count too, since
// tasks can read their variables.
func (r Rollback) hostsWithWrongValue(name string) (hosts []string) {
	v := variable{Rollback: r, earlier: r.Earlier.digests(name), present: r.Present.digests(name), combined: r.Combined.digests(name)}
	v.ofPeers = map[peerValue]bool{}
	v.definedPeers = map[string]int{}
	for host, digest := range v.earlier {
		v.ofPeers[peerValue{r.Earlier.groupSet[host], digest}] = true
		v.definedPeers[r.Earlier.groupSet[host]]++
	}
	again := v.present
	if r.PresentAgain != nil {
		again = r.PresentAgain.digests(name)
	}

	for host := range keysOf(v.earlier, v.present, v.combined) {
		justArrived := !r.Earlier.has(host) && !r.Present.has(host)
		changesByItself := again[host] != v.present[host] && again[host] != ""
		if r.Combined.has(host) && !justArrived && !changesByItself && !v.isRight(host) {
			hosts = append(hosts, host)
		}
	}
	slices.Sort(hosts)
	return hosts
}

// variable is one variable in the views of a rollback. The peers of a host are those that had its
// present groups in the earlier release.
type variable struct {
	Rollback
	earlier, present, combined map[string]string // digests by host; "" is undefined
	ofPeers                    map[peerValue]bool
	definedPeers               map[string]int // by set of groups
}

type peerValue struct{ groupSet, digest string }

// isRight reports whether a host gets the value of the earlier release or of the present commit.
func (v variable) isRight(host string) bool {
	was, now, gets := v.earlier[host], v.present[host], v.combined[host]
	groupSet := v.Combined.groupSet[host]
	lostGroup := func(group string) bool { return !contains(v.Combined.groups[host], group) }
	keptGroups := v.Earlier.has(host) && !slices.ContainsFunc(v.Earlier.groups[host], lostGroup)
	peers := v.Earlier.hostsByGroupSet[groupSet]

	switch {
	case gets == "" && was != "" && keptGroups && v.Combined.selected[host]:
		return false // it may have a new name, or be in a play or a role now
	case gets == now:
		return true
	case v.Earlier.has(host) && v.Earlier.groupSet[host] == groupSet:
		return gets == was
	case peers > 0 && gets == "":
		return v.definedPeers[groupSet] < peers
	case peers > 0:
		return gets == was || v.ofPeers[peerValue{groupSet, gets}]
	case gets == "":
		return len(v.earlier) == 0 || (keptGroups && was == "")
	}
	// The earlier files have the value for one of the host's groups. It must not replace one on
	// which both commits agree.
	return was == "" || was != now
}

// variableNames returns the sorted names that have a value in one of some views.
func variableNames(views ...*View) (names []string) {
	for _, v := range views {
		names = slices.AppendSeq(names, maps.Keys(v.listing.Values))
	}
	slices.Sort(names)
	return slices.Compact(names)
}

func keysOf(all ...map[string]string) map[string]bool {
	keys := map[string]bool{}
	for _, m := range all {
		for key := range m {
			keys[key] = true
		}
	}
	return keys
}
