package pipeline

import (
	"fmt"
	"maps"
	"slices"

	"volant/controller/server/model"
)

// maxSlices bounds the hosts of a job, divided by its slice size. Each slice is a process that
// loads the whole inventory.
const maxSlices = 1000

// SliceRule has the keys slices and slice_size of a job. Exactly one is set.
type SliceRule struct {
	Count int // the most slices
	Size  int // the most hosts of a slice
}

// parts returns the number of slices for a number of hosts.
func (r SliceRule) parts(hosts int) int {
	if r.Size > 0 {
		return (hosts + r.Size - 1) / r.Size
	}
	return min(r.Count, hosts)
}

// DivideIntoSlices returns the slices of some distinct hosts. servers has the server that the agent
// of a host is connected to. The hosts of a server stay together, and keep their order. Package
// dispatch starts each slice on the server that it names.
func DivideIntoSlices(hosts []string, servers map[string]string, rule SliceRule) ([]model.Stage, error) {
	needed := rule.parts(len(hosts))
	if needed > maxSlices {
		return nil, model.Errorf("The job has %d hosts, so slice_size: %d would make %d slices, and the maximum is %d. Set slice_size to at least %d.",
			len(hosts), rule.Size, needed, maxSlices, (len(hosts)+maxSlices-1)/maxSlices)
	}

	// A slice for each server could exceed Count. Nor may the places of agents split a job
	// that fits into one slice, since its run_once tasks would then stop it.
	groups := groupByServer(hosts, servers)
	if rule.Count > 0 || needed == 1 {
		groups = [][]string{slices.Concat(groups...)}
	}

	var stages []model.Stage
	for _, group := range groups {
		for _, part := range splitGroup(group, servers, rule.parts(len(group))) {
			stages = append(stages, model.Stage{Kind: model.StageSlice, State: model.StageNotStarted, Hosts: part, Server: mainServer(part, servers)})
		}
	}
	for i := range stages {
		stages[i].Name = fmt.Sprintf("Slice %d of %d", i+1, len(stages))
	}
	return stages, nil
}

// groupByServer returns the hosts of each server. Those without a server are a group too.
func groupByServer(hosts []string, servers map[string]string) (groups [][]string) {
	byServer := map[string][]string{}
	for _, host := range hosts {
		byServer[servers[host]] = append(byServer[servers[host]], host)
	}
	for _, server := range slices.Sorted(maps.Keys(byServer)) {
		groups = append(groups, byServer[server])
	}
	return groups
}

// splitGroup divides hosts that are grouped by server into n parts, whose sizes differ by at most
// one. The hosts of one server are dealt in turn, which spreads similar hosts evenly. Those of
// several servers are cut into consecutive parts, so that few parts mix servers.
func splitGroup(hosts []string, servers map[string]string, n int) [][]string {
	parts := make([][]string, n)
	mixed := n > 0 && servers[hosts[0]] != servers[hosts[len(hosts)-1]]
	for i, host := range hosts {
		part := i % n
		if mixed {
			part = i * n / len(hosts)
		}
		parts[part] = append(parts[part], host)
	}
	return parts
}

// mainServer returns the server that has the most of some hosts, or "" if more have none.
func mainServer(hosts []string, servers map[string]string) (most string) {
	counts := map[string]int{}
	for _, host := range hosts {
		server := servers[host]
		counts[server]++
		if counts[server] > counts[most] {
			most = server
		}
	}
	return most
}
