package runindex

import (
	"context"
	"slices"

	"volant/controller/report/record"
	"volant/controller/server/storage/store"
)

// CountChangedEarlier returns the number of hosts that one of some successive runs changed before
// it failed there, and that a later one completed without a change.
func CountChangedEarlier(ctx context.Context, db store.Reader, runs []string) (count int, _ error) {
	changedAndFailed := map[string]bool{}
	for _, id := range runs {
		run, err := db.RunOutcomes(ctx, id)
		if run == nil {
			return count, err
		}
		names, err := db.HostSetNames(ctx, run.HostSet)
		if err != nil {
			return count, err
		}
		hosts, findings, err := db.ChangedHosts(ctx, id)
		if err != nil {
			return count, err
		}
		var changes []ranges
		for _, members := range findings {
			changes = append(changes, parseRanges(members))
		}

		for place, outcome := range run.Outcomes.All {
			name := names[place]
			switch outcome {
			case record.Failed, record.Unreachable:
				changed := slices.ContainsFunc(changes, func(r ranges) bool { return r.has(hosts[place]) })
				changedAndFailed[name] = changedAndFailed[name] || changed
				continue
			case record.OK:
				if changedAndFailed[name] {
					count++
				}
			}
			delete(changedAndFailed, name)
		}
	}
	return count, nil
}
