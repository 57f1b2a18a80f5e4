package waves

import (
	"fmt"
	"slices"
)

const defaultCanaries = 5

// canaries picks at most limit hosts that together have every changed task: each time the first host
// with the most tasks that are not covered yet. Both lists keep the order of hosts, which must not be empty.
func canaries(hosts []string, changed map[string][]string, limit int) (picked, rest []string, message string) {
	uncovered := map[string][]int{} // the hosts of each task
	gain := make([]int, len(hosts))
	for i, h := range hosts {
		for _, task := range changed[h] {
			if list := uncovered[task]; len(list) == 0 || list[len(list)-1] != i {
				uncovered[task] = append(list, i)
				gain[i]++
			}
		}
	}
	tasks, chosen := len(uncovered), map[int]bool{}
	for len(chosen) == 0 || len(uncovered) > 0 && len(chosen) < limit {
		best := slices.Index(gain, slices.Max(gain))
		chosen[best] = true
		for _, task := range changed[hosts[best]] {
			for _, i := range uncovered[task] {
				gain[i]--
			}
			delete(uncovered, task)
		}
	}
	for i, h := range hosts {
		if chosen[i] {
			picked = append(picked, h)
		} else {
			rest = append(rest, h)
		}
	}
	if len(uncovered) > 0 {
		message = fmt.Sprintf("The canaries do not cover %d of %d changed tasks, because max_canaries is %d.", len(uncovered), tasks, limit)
	}
	return picked, rest, message
}
