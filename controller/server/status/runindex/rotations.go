package runindex

import (
	"context"
	"errors"
	"maps"
	"slices"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/storage/store"
)

// maxRunsBeforeRotation bounds the search for the secrets that hosts had before a run.
const maxRunsBeforeRotation = 200

// RotatedSecrets returns the sorted secrets of which a run of PROJECT/JOB has given a host another
// value than it had. Unless limit is empty, only those hosts count.
func (h *History) RotatedSecrets(ctx context.Context, job, run string, limit []string) ([]string, error) {
	now, err := inputsOf(ctx, h.db.Reader, run)
	if now == nil || len(now.Secrets()) == 0 {
		return nil, err
	}
	hosts, hostsErr := hostsWithOutcome(ctx, h.db.Reader, run, record.Changed, record.Failed)
	earlier, earlierErr := h.db.EarlierRunsWithInputs(ctx, run, maxRunsBeforeRotation)
	reversals, err := h.db.JobReversals(ctx, job)
	if err := errors.Join(hostsErr, earlierErr, err); err != nil {
		return nil, err
	}
	maps.DeleteFunc(hosts, func(host string, _ bool) bool { return len(limit) > 0 && !slices.Contains(limit, host) })

	rotated := map[string]bool{}
	for _, id := range earlier {
		if len(hosts) == 0 {
			break
		}
		completed, completedErr := hostsWithOutcome(ctx, h.db.Reader, id, record.OK, record.Changed)
		was, err := inputsOf(ctx, h.db.Reader, id)
		if err := errors.Join(completedErr, err); err != nil {
			return nil, err
		}

		for host := range completed {
			undoes := func(v model.Reversal) bool { return v.Target == id && slices.Contains(v.Hosts, host) }
			if !hosts[host] || slices.ContainsFunc(reversals, undoes) {
				continue
			}
			delete(hosts, host)
			for _, name := range now.Secrets() {
				hasBoth := now.HasSecret(host, name) && was.HasSecret(host, name)
				if hasBoth && was.SecretDigest(name) != now.SecretDigest(name) {
					rotated[name] = true
				}
			}
		}
	}
	return slices.Sorted(maps.Keys(rotated)), nil
}

func hostsWithOutcome(ctx context.Context, db store.Reader, id string, outcomes ...byte) (map[string]bool, error) {
	run, err := db.RunOutcomes(ctx, id)
	if run == nil {
		return nil, err
	}
	names, err := db.HostSetNames(ctx, run.HostSet)
	hosts := map[string]bool{}
	for place, outcome := range run.Outcomes.All {
		if slices.Contains(outcomes, outcome) {
			hosts[names[place]] = true
		}
	}
	return hosts, err
}
