package runindex

// positions has the positions of hosts in a list. The ids of hosts have few gaps, and a map would
// take most of the time of summarizing a fleet.
type positions struct {
	first int64   // the lowest id
	byID  []int32 // from first on; one more than the position, or 0 for other hosts
}

func positionsOf(hosts []namedHost) positions {
	if len(hosts) == 0 {
		return positions{}
	}
	first, last := hosts[0].id, hosts[0].id
	for _, host := range hosts {
		first, last = min(first, host.id), max(last, host.id)
	}
	p := positions{first, make([]int32, last-first+1)}
	position := int32(0)
	for _, host := range hosts {
		position++
		p.byID[host.id-first] = position
	}
	return p
}

// of returns the position of a host, and whether the list has it.
func (p positions) of(id int64) (int, bool) {
	if id < p.first || id-p.first >= int64(len(p.byID)) {
		return 0, false
	}
	position := int(p.byID[id-p.first])
	return position - 1, position > 0
}
