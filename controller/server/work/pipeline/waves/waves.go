// Package waves divides the hosts of a rollout into stages. Its functions are pure and
// deterministic.
//
// [Split] puts every changing host into exactly one wave, and makes no empty wave. [FleetOf]
// reads from a plan what it needs to know of the hosts.
//
// Package rollouts calls them when a rollout starts, and before that to show the waves to an
// approver.
package waves

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"volant/controller/server/model"
	"volant/controller/server/status/runindex"
)

// MaxStages bounds the stages of a rollout.
const MaxStages = 1000

// maxSubstitutes bounds model.Stage.Substitutes.
const maxSubstitutes = 100

// divider gives the hosts of a fleet to one entry of the waves after another.
type divider struct {
	Fleet
	rollout model.Rollout
	left    []string // in the order in which they are taken
}

func newDivider(r model.Rollout, f Fleet) *divider {
	if r.By == "" {
		f.Domain = nil
	}
	hosts := order(slices.Collect(maps.Keys(f.Changed)), f.Domain, r.MaxPerDomain > 0)

	// In [1, {hosts: app}, 100%], the first host is one of app.
	for _, w := range slices.Backward(r.Waves) {
		if w.Pattern != "" && !w.Canary {
			hosts = slices.Concat(model.Within(hosts, f.Members[w.Pattern]), model.Without(hosts, f.Members[w.Pattern]))
		}
	}
	return &divider{Fleet: f, rollout: r, left: lead(hosts, f.Leaders)}
}

// take removes the hosts of an entry from those that are left. It returns them and a remark.
func (d *divider) take(w model.WaveSize) (hosts []string, message string) {
	switch {
	case w.Canary:
		hosts, message = d.canaries(d.matching(w))
	case w.Pattern != "":
		hosts = d.matching(w)
	default:
		taken := len(d.Changed) - len(d.left)
		hosts = d.left[:max(0, reached(w.Amount, len(d.Changed))-taken)]
	}

	if w.Pattern != "" {
		if leaders := d.missingLeaders(hosts); leaders != nil {
			hosts = lead(slices.Concat(leaders, hosts), d.Leaders)
			message = strings.TrimSpace(message + " The wave includes " + model.HostList(leaders) + " for a run_once task that precedes its changes.")
		}
	}
	d.left = model.Without(d.left, sorted(hosts))
	return hosts, message
}

// matching returns the hosts that are left and that an entry may take.
func (d *divider) matching(w model.WaveSize) []string {
	if w.Pattern == "" {
		return d.left
	}
	return model.Within(d.left, d.Members[w.Pattern])
}

// missingLeaders returns the other hosts that a wave needs for the run_once tasks before its
// changes. Without them, it would get the new code before such a task has migrated the database.
func (d *divider) missingLeaders(hosts []string) (missing []string) {
	needed := 0
	for _, h := range hosts {
		needed = max(needed, d.LeadersBefore[h])
	}
	for i, leader := range d.Leaders {
		if i < needed && slices.Contains(d.left, leader) && !slices.Contains(hosts, leader) {
			missing = append(missing, leader)
			needed = max(needed, d.LeadersBefore[leader])
		}
	}
	return missing
}

// First says of each changing host whether it is in the first wave of Split, before failure domains
// divide that. It lacks the hosts that canaries leave out as the only one of a group: to test a
// version there would change the very host that the test is to protect.
func First(r model.Rollout, f Fleet) map[string]bool {
	d, isFirst := newDivider(r, f), map[string]bool{}
	for _, w := range r.Waves {
		if w.Approve != "" {
			continue
		}
		hosts, _ := d.take(w)
		if len(hosts) == 0 {
			continue
		}

		for _, h := range hosts {
			isFirst[h] = true
		}
		if w.Canary {
			d.left = model.Without(d.left, f.Sole)
		}
		for _, h := range d.left {
			isFirst[h] = false
		}
		break
	}
	return isFirst
}

// Split returns the stages of a rollout. Every changing host is in exactly one wave, and no wave is
// empty. An approval that no wave follows is left out. Errors are model.UserError.
func Split(r model.Rollout, f Fleet) (stages []model.Stage, err error) {
	if r.By != "" && len(f.Domain) == 0 && len(f.Changed) > 0 {
		return nil, noDomains(r.By)
	}
	for _, pattern := range r.Patterns() {
		if _, matches := f.Members[pattern]; !matches && len(f.Changed) > 0 {
			return nil, model.Errorf("The pattern %q of a wave matches no host of the inventory. Nothing was changed.", pattern)
		}
	}

	d := newDivider(r, f)
	for i, w := range r.Waves {
		if len(d.left) == 0 {
			return stages, nil
		}
		if w.Approve != "" {
			if n := len(stages); n == 0 || stages[n-1].Team != w.Approve { // the wave between them may be empty
				stages = append(stages, model.Stage{Kind: model.StageApproval, Name: "Approval by " + w.Approve, State: model.StageNotStarted, Team: w.Approve})
			}
			continue
		}

		hosts, message := d.take(w)
		parts := byDomain(hosts, d.Domain, r.MaxPerDomain)
		if len(stages)+len(parts) > MaxStages {
			return nil, model.UserError(fmt.Sprintf("The rollout would have more than %d waves. Use fewer failure domains, or raise max_per_domain.", MaxStages))
		}
		for k, part := range parts {
			slices.SortFunc(part, runindex.CompareNames)
			name := title(r, i, d.Domain[part[0]], len(hosts) == len(f.Changed))
			if r.MaxPerDomain > 0 && len(parts) > 1 {
				name += fmt.Sprintf(", part %d of %d", k+1, len(parts))
			}
			stages = append(stages, model.Stage{Kind: model.StageWave, Name: name, State: model.StageNotStarted, Hosts: part, Message: message})
		}
		if w.Canary && len(parts) > 0 {
			stages[len(stages)-1].Substitutes = d.substitutes(w)
		}
	}
	if len(d.left) > 0 {
		return nil, model.UserError("The waves do not reach all hosts. They must end with 100%.")
	}
	return stages, nil
}

// substitutes returns model.Stage.Substitutes after canaries were taken. It is nil if any host
// will do.
func (d *divider) substitutes(w model.WaveSize) []string {
	hosts := model.Without(d.matching(w), d.Sole)
	if len(hosts) == len(d.left) {
		return nil
	}
	return sorted(hosts[:min(len(hosts), maxSubstitutes)])
}

func sorted(hosts []string) []string { return slices.Sorted(slices.Values(hosts)) }

// has reports whether a sorted list has a host.
func has(list []string, host string) bool {
	_, found := slices.BinarySearch(list, host)
	return found
}

// reached returns how many of all hosts an amount stands for. Like serial, it rounds down, but not to zero.
func reached(a model.Amount, all int) int {
	const slack = 1e-6 // for fractions without an exact binary form
	return min(all, max(1, a.Hosts, int(a.Percent*float64(all)/100+slack)))
}

// order sorts hosts by domain and name, with those that have no domain last. With alternate, the domains take turns.
func order(hosts []string, domain map[string]string, alternate bool) []string {
	members := map[string][]string{}
	for _, h := range hosts {
		members[domain[h]] = append(members[domain[h]], h)
	}
	names := slices.SortedFunc(maps.Keys(members), runindex.CompareNames)
	if len(names) > 0 && names[0] == "" {
		names = append(names[1:], "")
	}
	hosts = hosts[:0]
	for _, name := range names {
		slices.SortFunc(members[name], runindex.CompareNames)
		hosts = append(hosts, members[name]...)
	}
	if alternate {
		return slices.Concat(byDomain(hosts, domain, 1)...)
	}
	return hosts
}

// lead moves the hosts of leading to the front. Without that, an earlier wave would get the new
// code before the run_once task has migrated the database.
func lead(hosts, leading []string) []string {
	front := slices.DeleteFunc(slices.Clone(leading), func(h string) bool { return !slices.Contains(hosts, h) })
	rest := slices.DeleteFunc(hosts, func(h string) bool { return slices.Contains(front, h) })
	return append(front, rest...)
}

// byDomain divides hosts into the fewest parts with at most limit hosts of each domain. With the
// limit 0, each domain is a part.
func byDomain(hosts []string, domain map[string]string, limit int) (parts [][]string) {
	count, position := map[string]int{}, map[string]int{}
	for _, h := range hosts {
		d := domain[h]
		if limit > 0 {
			position[d] = count[d] / limit
		} else if count[d] == 0 {
			position[d] = len(parts)
		}
		count[d]++
		if position[d] == len(parts) {
			parts = append(parts, nil)
		}
		parts[position[d]] = append(parts[position[d]], h)
	}
	return parts
}

// title names a wave of the entry i, such as "Zone a, 10%". all says that the entry has every host.
func title(r model.Rollout, i int, domain string, all bool) string {
	var words []string
	if r.By != "" && r.MaxPerDomain == 0 {
		switch {
		case domain == "":
			domain = "no " + r.By
		case !strings.HasPrefix(domain, r.By): // as in the group zone_a
			domain = r.By + " " + domain
		}
		words = append(words, domain)
	}
	switch size := r.Waves[i]; {
	case size.Canary && size.Pattern != "":
		words = append([]string{"canary of " + size.Pattern}, words...)
	case size.Pattern != "":
		words = append([]string{"hosts of " + size.Pattern}, words...)
	case size.Canary:
		words = append([]string{"canary"}, words...)
	case size.Hosts == 1:
		words = append(words, "first host")
	case size.Hosts > 0:
		words = append(words, fmt.Sprintf("first %d hosts", size.Hosts))
	case size.Percent < 100:
		words = append(words, strconv.FormatFloat(size.Percent, 'f', -1, 64)+"%")
	case words == nil && all:
		words = []string{"all hosts"}
	case words == nil:
		words = []string{"remaining hosts"}
	}
	name := []rune(strings.Join(words, ", "))
	return strings.ToUpper(string(name[:1])) + string(name[1:])
}
