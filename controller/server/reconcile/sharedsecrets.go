package reconcile

import (
	"fmt"
	"slices"

	"volant/controller/server/converge"
	"volant/controller/server/model"
	"volant/controller/server/revision"
)

// The hosts of an unfinished rollout cannot follow a secret. If a job that they depend on did, such
// as that of their database, it would lock them out. So both jobs keep the earlier value.

const waitSharedSecret = "Rollout %d of %s has the earlier value, which it shares with %s. Both jobs follow the secret when that rollout ends."

// secretUse has the values of secrets that the hosts of a job have got, as digests by name. It is
// empty unless the job follows secrets.
type secretUse struct {
	all map[string][]string
	// rollout is the job's unfinished rollout, or 0. latest has the values of its last wave or,
	// before the first, those of the job's last run.
	rollout int64
	latest  map[string]string
	// stalled says that the rollout waits for a user.
	stalled bool
}

func (e *evidence) secretUse(f converge.Facts) secretUse {
	if !slices.Contains(f.Follow, model.FollowSecrets) {
		return secretUse{}
	}

	use := secretUse{all: map[string][]string{}, latest: map[string]string{}, rollout: f.Rollout, stalled: f.Rollout == 0}
	runs := map[string]bool{}
	var last revision.Applied
	for host, applied := range e.history.Hosts {
		row, listed := e.rows[host]
		if !listed || row.State == model.ConvergenceDeparted || applied.Incomplete {
			continue
		}
		runs[applied.Run] = true
		isFirstWave := applied.Open && !last.Open
		isLater := applied.Open == last.Open && applied.Run > last.Run
		if isFirstWave || isLater {
			last = applied
		}
	}
	if last.Open {
		use.rollout = last.Rollout
	}

	for _, name := range e.memory.secrets {
		use.latest[name] = e.snapshotOf(last.Run).SecretDigest(name)
		for run := range runs {
			use.all[name] = append(use.all[name], e.snapshotOf(run).SecretDigest(name))
		}
	}
	return use
}

// awaitSharedSecrets makes the hosts of a job wait with the secrets that a rollout depends on.
// present has the present digests.
func awaitSharedSecrets(f converge.Facts, present map[string]string, memoryOf func(string) *jobMemory) {
	own := f.Project + "/" + f.Job
	for _, pair := range f.OrderedPairs(own) {
		earlier := memoryOf(pair.Earlier).secretUse
		later := memoryOf(pair.Later).secretUse
		if later.rollout == 0 {
			continue
		}

		isKept := func(name string) bool {
			digest := later.latest[name]
			isOutdated := digest != "" && digest != present[name]
			return isOutdated && slices.Contains(earlier.all[name], digest)
		}
		for host, doubt := range f.Doubts {
			if doubt.Wait == "" && slices.ContainsFunc(doubt.Secrets, isKept) {
				doubt.Wait = fmt.Sprintf(waitSharedSecret, later.rollout, pair.Later, pair.Earlier)
				doubt.Blocked = doubt.Blocked || later.stalled
				f.Doubts[host] = doubt
			}
		}
	}
}
