package reconcile

import (
	"context"
	"maps"
	"slices"

	"volant/controller/server/model"
	"volant/controller/server/status/converge"
	"volant/controller/server/status/revision"
)

// If a database followed a secret while its clients cannot, or the reverse, they would be locked
// out. So the jobs that share a value through after keep it until all their hosts can follow.

const waitSharedSecret = "The secret is shared with %s, which cannot follow it yet. In %s: %s"

const whyUnreleased = "The job has no release. Run it."

// secretUse is what the hosts of a job have got. It is empty unless the job follows secrets.
type secretUse struct {
	values  map[secretValue]valueUse
	windows []string
	// applied has the values that some host is known to have.
	applied  map[secretValue]bool
	progress map[string]secretProgress // by secret
	// unreachable has the hosts whose only obstacle is that their last run did not reach them.
	unreachable map[string]converge.FollowObstacle
	// unrecorded has, by secret, the obstacle of a host that may have any value of it.
	unrecorded map[string]converge.FollowObstacle
}

// secretValue has no digest for a host whose run has ended before it read the secret.
type secretValue struct{ name, digest string }

type valueUse struct {
	// requested says that a run other than a convergence run or a repair has applied the value.
	requested bool
	// obstacle is that of a host with the value, or zero.
	obstacle converge.FollowObstacle
}

func (e *evidence) secretUse(f converge.Facts, obstacles map[string]converge.FollowObstacle) secretUse {
	use := secretUse{values: map[secretValue]valueUse{}, applied: map[secretValue]bool{}, progress: map[string]secretProgress{}}
	use.unreachable = map[string]converge.FollowObstacle{}
	use.unrecorded = map[string]converge.FollowObstacle{}
	for _, w := range e.job.Windows {
		use.windows = append(use.windows, w.Value.String())
	}

	names := slices.AppendSeq(slices.Clone(e.memory.secrets), maps.Keys(e.memory.kept))
	for _, host := range slices.Sorted(maps.Keys(e.history.Hosts)) {
		row, listed := e.rows[host]
		isGone := !listed && len(e.history.Releases) > 0 // only a release lists the hosts
		if isGone || row.State == model.ConvergenceDeparted || row.Unselected {
			continue
		}

		applied := e.history.Hosts[host]
		if e.hasUnrecordedInputs(applied) {
			for _, name := range e.job.SecretNames() {
				use.unrecorded[name] = longerObstacle(use.unrecorded[name], obstacles[host])
			}
		}
		for _, name := range names {
			value := secretValue{name, e.snapshotOf(applied.Run).SecretDigest(name)}
			hasValue := value.digest != "" && e.hasSecret(host, name)
			if !hasValue && !applied.Incomplete {
				continue
			}

			// An unfinished or failed run may have left the host with the shared value.
			kept := e.memory.kept[name]
			mayHaveKept := applied.Incomplete && !applied.Repeats && kept != ""
			if value.digest == "" || mayHaveKept {
				value.digest = kept
			}

			// Once the job follows, waiting would lock out the hosts that it has reached.
			obstacle := obstacles[host]
			isUnreachable := !row.Enrolled && e.results[host].Result().Has(model.ReasonUnreachable)
			jobKeepsValue := hasValue && value.digest == kept
			if obstacle.Why == "" && isUnreachable && jobKeepsValue {
				obstacle = converge.FollowObstacle{Job: f.Project + "/" + f.Job, Host: host, Why: converge.WhyUnreachable}
				use.unreachable[host] = obstacle
			}

			v := use.values[value]
			v.requested = v.requested || (hasValue && !applied.Repeats && !applied.Incomplete)
			v.obstacle = longerObstacle(v.obstacle, obstacle)
			use.values[value] = v
			e.noteProgress(use, f, host, value, obstacle.Why != "")
		}
	}
	return use
}

// hasUnrecordedInputs reports whether a host has another revision than the released one from a run
// whose inputs are not stored, such as one of another ref.
func (e *evidence) hasUnrecordedInputs(applied revision.Applied) bool {
	released := e.history.Released
	hasOtherRevision := released != nil && !applied.Of(released.ID)
	return hasOtherRevision && !applied.Incomplete && e.snapshotOf(applied.Run) == nil
}

// longerObstacle returns a, unless it is zero or only b needs a user.
func longerObstacle(a, b converge.FollowObstacle) converge.FollowObstacle {
	if a.Why == "" || (b.NeedsUser && !a.NeedsUser) {
		return b
	}
	return a
}

// secretSharing compares the secretUse of jobs, which it finds by their full names.
type secretSharing struct {
	memoryOf func(job string) *jobMemory
	keeper   secretKeeper
}

// shareSecrets records the secretUse of a job, and makes its hosts wait for the other jobs.
func (s secretSharing) shareSecrets(ctx context.Context, e *evidence, f *converge.Facts) error {
	isOrdered := len(f.OrderedPairs(f.Project+"/"+f.Job)) > 0
	if !isOrdered || !slices.Contains(e.job.Converge.Follow, model.FollowSecrets) {
		return s.dropKept(ctx, f.Project, f.Job)
	}

	kept, err := s.readKept(ctx, f.Project, f.Job)
	if err == nil { // otherwise no run gets a secret, and the hosts are unknown
		e.memory.kept = kept
	}
	obstacles := converge.FollowObstacles(e.rows, *f)
	e.memory.secretUse = e.secretUse(*f, obstacles)
	if err == nil && s.knowsNeighbors(*f) {
		if err := s.updateKept(ctx, e, *f); err != nil {
			return err
		}
	}

	// Unreachable hosts do not wait: only a run, which gets the kept values, shows their return.
	own := maps.Clone(obstacles)
	maps.Copy(own, e.memory.secretUse.unreachable)
	e.followWithKept(*f, s.awaitSharedSecrets(*f, e.now.Secrets, own))
	s.awaitUnkept(e, f)
	s.awaitRestoredSecrets(e, f)
	s.reportSplitSecrets(*f, e.now.Secrets, obstacles)
	return nil
}

// awaitSharedSecrets makes the hosts without an obstacle of their own wait with the secrets that
// others cannot follow. present has the present digests. It returns those secrets by host.
func (s secretSharing) awaitSharedSecrets(f converge.Facts, present map[string]string, own map[string]converge.FollowObstacle) map[string][]string {
	awaited := map[string][]string{}
	for _, name := range slices.Sorted(maps.Keys(present)) {
		delay := s.secretWait(f, secretValue{name, present[name]})
		if delay.why == "" {
			continue
		}
		for host, doubt := range f.Doubts {
			hasOwnObstacle := own[host].Why != "" || (doubt.Wait != "" && awaited[host] == nil)
			if !hasOwnObstacle && slices.Contains(doubt.Secrets, name) {
				awaited[host] = append(awaited[host], name)
				doubt.Wait, doubt.AwaitsTurn = delay.why, delay.isTurn
				doubt.Blocked = doubt.Blocked || delay.needsUser
				f.Doubts[host] = doubt
			}
		}
	}
	return awaited
}

// sharedObstacle returns what keeps a job from following a secret to its present value, or zero.
func (s secretSharing) sharedObstacle(f converge.Facts, present secretValue) (o converge.FollowObstacle) {
	own := s.memoryOf(f.Project + "/" + f.Job).secretUse
	for _, digest := range own.earlierDigests(present) {
		value := secretValue{present.name, digest}
		sharing := s.jobsSharing(f, value)
		if len(sharing) == 1 {
			continue
		}
		for _, job := range sharing {
			use := s.memoryOf(job).secretUse
			if use.values[present].requested { // waiting would lock out the hosts of that run
				return converge.FollowObstacle{}
			}

			next := longerObstacle(use.values[value].obstacle, use.values[secretValue{name: value.name}].obstacle)
			next = longerObstacle(next, use.unrecorded[value.name])
			if mayHaveSecret(f, job, value.name) {
				next = converge.FollowObstacle{Job: job, Host: "a new or renamed job", Why: whyUnreleased, NeedsUser: true}
			}
			mayNeverOverlap := len(own.windows) > 0 && !slices.Equal(own.windows, use.windows)
			if next.Window && mayNeverOverlap {
				next.Why += " The jobs have different windows, so run both."
				next.NeedsUser = true
			}
			o = longerObstacle(o, next)
		}
	}
	return o
}

// earlierDigests returns the sorted digests of the other values that hosts have of a secret.
func (u secretUse) earlierDigests(present secretValue) []string {
	var earlier []string
	for value := range u.values {
		if value.name == present.name && value != present && value.digest != "" {
			earlier = append(earlier, value.digest)
		}
	}
	slices.Sort(earlier)
	return earlier
}

// mayHaveSecret reports whether the hosts of a job may have any value of a secret.
func mayHaveSecret(f converge.Facts, job, name string) bool {
	return slices.Contains(f.Others[job].UnreleasedSecrets, name)
}

// jobsSharing returns the job of f, and the jobs that after connects to it and may have a value.
func (s secretSharing) jobsSharing(f converge.Facts, value secretValue) []string {
	sharing := []string{f.Project + "/" + f.Job}
	for i := 0; i < len(sharing); i++ {
		for _, pair := range f.OrderedPairs(sharing[i]) {
			for _, job := range []string{pair.Earlier, pair.Later} {
				use := s.memoryOf(job).secretUse
				_, hasValue := use.values[value]
				_, isUnrecorded := use.unrecorded[value.name]
				shares := hasValue || isUnrecorded || mayHaveSecret(f, job, value.name)
				if shares && !slices.Contains(sharing, job) {
					sharing = append(sharing, job)
				}
			}
		}
	}
	return sharing
}
