package relay

import "sync"

// fewNumbers is how many hosts can claim one name before free numbers are skipped.
const fewNumbers = 10

// nameNumbers numbers the hosts that claim one name, such as the clones of an image.
type nameNumbers struct {
	mu   sync.Mutex
	last map[string]int // by claimed name, if it is above fewNumbers
}

// next returns a number that is not taken, where 1 stands for the name itself. Up to fewNumbers,
// that is the lowest one. Trying all the others would take a query for each earlier host.
func (n *nameNumbers) next(name string, taken func(int) (bool, error)) (int, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for i := 1; i <= fewNumbers; i++ {
		if isTaken, err := taken(i); !isTaken || err != nil {
			return i, err
		}
	}
	free, err := freeAfter(max(n.last[name], fewNumbers), taken)
	if err != nil {
		return 0, err
	}
	if n.last == nil {
		n.last = map[string]int{}
	}
	n.last[name] = free
	return free, nil
}

// freeAfter returns the free number at the end of a run of taken ones after low. Other servers may
// have taken many, so it doubles its steps until it finds a free one, and then bisects.
func freeAfter(low int, taken func(int) (bool, error)) (int, error) {
	high := 0 // the lowest number that is known to be free
	for step := 1; high != low+1; step *= 2 {
		probe := low + step
		if high > 0 {
			probe = (low + high) / 2
		}
		isTaken, err := taken(probe)
		switch {
		case err != nil:
			return 0, err
		case isTaken:
			low = probe
		default:
			high = probe
		}
	}
	return high, nil
}
