// Package waves divides the hosts of a rollout into stages. Its functions are pure and
// deterministic.
//
// [Split] puts every changing host into exactly one wave, and makes no empty wave. [Domains] gives
// it the failure domains, of which a host has at most one.
//
// Package rollouts calls them when a rollout starts, and review calls them to show the waves to an
// approver before that.
package waves

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"volant/controller/server/model"
	"volant/controller/server/runindex"
	"volant/internal/transaction"
)

// MaxStages bounds the stages of a rollout.
const MaxStages = 1000

// First returns the hosts of the first wave of Split, before failure domains divide it.
func First(r model.Rollout, changed map[string][]string, packages map[string][]transaction.Change, domain map[string]string, leading ...string) []string {
	i := slices.IndexFunc(r.Waves, func(size model.WaveSize) bool { return size.Approve == "" })
	if i < 0 || len(changed) == 0 {
		return nil
	}
	if r.By == "" {
		domain = nil
	}
	hosts, leaders := lead(order(slices.Collect(maps.Keys(changed)), domain, r.MaxPerDomain > 0), leading)
	if !r.Waves[i].Canary {
		return hosts[:reached(r.Waves[i].Amount, len(hosts))]
	}
	hosts, _, _ = canaries(hosts, leaders, changed, packages, cmp.Or(r.MaxCanaries, defaultCanaries))
	return hosts
}

// Split returns the stages of a rollout. changed has the tasks that would change each host, and
// packages its planned packages. domain is the result of Domains, and the hosts of leading come
// first. Every host of changed is in exactly one wave, and no wave is empty. An approval that no
// wave follows is left out. Errors are model.UserError.
func Split(r model.Rollout, changed map[string][]string, packages map[string][]transaction.Change, domain map[string]string, leading ...string) (stages []model.Stage, err error) {
	if r.By == "" {
		domain = nil
	} else if len(domain) == 0 && len(changed) > 0 {
		return nil, noDomains(r.By)
	}
	left, leaders := lead(order(slices.Collect(maps.Keys(changed)), domain, r.MaxPerDomain > 0), leading)
	for i, size := range r.Waves {
		var hosts []string
		var message string
		switch {
		case len(left) == 0:
			return stages, nil
		case size.Approve != "":
			if n := len(stages); n == 0 || stages[n-1].Team != size.Approve { // the wave between them may be empty
				stages = append(stages, model.Stage{Kind: model.StageApproval, Name: "Approval by " + size.Approve, State: model.StageNotStarted, Team: size.Approve})
			}
			continue
		case size.Canary:
			hosts, left, message = canaries(left, leaders, changed, packages, cmp.Or(r.MaxCanaries, defaultCanaries))
		default:
			n := max(0, reached(size.Amount, len(changed))-(len(changed)-len(left)))
			hosts, left = left[:n], left[n:]
		}
		leaders = max(0, leaders-len(hosts))
		parts := byDomain(hosts, domain, r.MaxPerDomain)
		if len(stages)+len(parts) > MaxStages {
			return nil, model.UserError(fmt.Sprintf("The rollout would have more than %d waves. Use fewer failure domains, or raise max_per_domain.", MaxStages))
		}
		for k, part := range parts {
			slices.SortFunc(part, runindex.CompareNames)
			name := title(r, i, domain[part[0]], len(hosts) == len(changed))
			if r.MaxPerDomain > 0 && len(parts) > 1 {
				name += fmt.Sprintf(", part %d of %d", k+1, len(parts))
			}
			stages = append(stages, model.Stage{Kind: model.StageWave, Name: name, State: model.StageNotStarted, Hosts: part, Message: message})
		}
	}
	if len(left) > 0 {
		return nil, model.UserError("The waves do not reach all hosts. They must end with 100%.")
	}
	return stages, nil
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

// lead moves the hosts of leading to the front, and returns how many of them there are. Without
// that, an earlier wave would get the new code before the run_once task has migrated the database.
func lead(hosts, leading []string) (_ []string, leaders int) {
	front := slices.DeleteFunc(slices.Clone(leading), func(h string) bool { return !slices.Contains(hosts, h) })
	rest := slices.DeleteFunc(hosts, func(h string) bool { return slices.Contains(front, h) })
	return append(front, rest...), len(front)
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
