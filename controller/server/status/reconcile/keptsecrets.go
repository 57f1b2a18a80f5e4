package reconcile

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"volant/controller/server/model"
	"volant/controller/server/status/converge"
	"volant/controller/server/status/inputs"
	"volant/controller/server/storage/memo"
)

// Hosts come and go while jobs wait with a shared secret. So each of these jobs keeps a copy of the
// shared value, which its automatic runs get, and replaces it only when all can follow.

const waitUnkept = "The other hosts still share an earlier value of the secret %s, which the server no longer has. Set it again, or run the jobs that share it."

const waitRestoredSecret = "After the restore, hosts may have either value of the secret %s."

// secretKeeper stores the copies.
type secretKeeper interface {
	KeptSecrets(project, job string) (map[string]string, error)
	KeepSecrets(ctx context.Context, project, job string, digests map[string]string) error
}

// readKept is secretKeeper.KeptSecrets for a decision, which is repeated when the copies change.
func (s secretSharing) readKept(ctx context.Context, project, job string) (map[string]string, error) {
	keeper := s.keeper
	var failure error
	read := func(context.Context) (kept map[string]string, _ error) {
		kept, failure = keeper.KeptSecrets(project, job)
		return kept, nil // a job that needs no sealed secret may never be able to read them
	}
	kept, _ := memo.DependFunc(ctx, read, func(was, now map[string]string) bool { return (was == nil) == (now == nil) && maps.Equal(was, now) })
	return kept, failure
}

// dropKept deletes the copies of a job that shares no secrets.
func (s secretSharing) dropKept(ctx context.Context, project, job string) error {
	m := s.memoryOf(project + "/" + job)
	m.secretUse = secretUse{}
	if m.kept != nil && len(m.kept) == 0 {
		return nil
	}

	kept, err := s.readKept(ctx, project, job)
	if err != nil {
		return nil //nolint:nilerr // the job may need no sealed secret, and a later pass tries again
	}
	m.kept = kept
	if len(kept) == 0 {
		return nil
	}
	return s.keeper.KeepSecrets(ctx, project, job, nil)
}

// updateKept makes a job keep the values of valuesToKeep.
func (s secretSharing) updateKept(ctx context.Context, e *evidence, f converge.Facts) (err error) {
	wanted := s.valuesToKeep(e, f)
	if maps.Equal(wanted, e.memory.kept) {
		return nil
	}
	memo.Repeat(ctx) // until the copies are as wanted
	if err := s.keeper.KeepSecrets(ctx, f.Project, f.Job, wanted); err != nil {
		return err
	}
	e.memory.kept, err = s.keeper.KeptSecrets(f.Project, f.Job)
	return err
}

// valuesToKeep returns the digests of the values that the automatic runs of a job should get.
func (s secretSharing) valuesToKeep(e *evidence, f converge.Facts) map[string]string {
	isShared := func(v secretValue) bool { return len(s.jobsSharing(f, v)) > 1 }
	wanted := map[string]string{}
	for name, digest := range e.memory.kept {
		_, presentKnown := e.now.Secrets[name] // it is not in a job without hosts
		if !presentKnown && isShared(secretValue{name, digest}) {
			wanted[name] = digest
		}
	}

	for name, digest := range e.now.Secrets {
		kept := e.memory.kept[name]
		present := secretValue{name, digest}
		switch {
		case kept != "" && s.secretWait(f, present).why != "":
			wanted[name] = kept
		case e.namesSecret(name) && isShared(present):
			wanted[name] = digest
		}
	}
	return wanted
}

// knowsNeighbors reports whether this server has the secretUse of the jobs that are ordered with
// that of f, which it has not after its start.
func (s secretSharing) knowsNeighbors(f converge.Facts) bool {
	return !slices.ContainsFunc(f.OrderedPairs(f.Project+"/"+f.Job), func(p converge.Pair) bool {
		return s.memoryOf(p.Earlier).decided == nil || s.memoryOf(p.Later).decided == nil
	})
}

// namesSecret is inputs.Snapshot.NamesSecret for all runs. Other secrets are credentials of
// programs on the server, whose earlier values may have expired.
func (e *evidence) namesSecret(name string) bool {
	for _, s := range e.memory.snapshots {
		if s.NamesSecret(name) {
			return true
		}
	}
	return false
}

// keepsEarlier reports whether the job keeps another value of a secret than the present one.
func (e *evidence) keepsEarlier(name string) bool {
	kept := e.memory.kept[name]
	return kept != "" && kept != e.now.Secrets[name]
}

// followWithKept lets the hosts that wait only for kept secrets follow their other changes. awaited
// has those secrets by host.
func (e *evidence) followWithKept(f converge.Facts, awaited map[string][]string) {
	if len(awaited) == 0 {
		return
	}

	withKept := *e
	withKept.memory = new(*e.memory)
	withKept.memory.comparisons = map[comparisonKey]*inputs.Comparison{}
	withKept.now.Secrets = maps.Clone(e.now.Secrets)
	maps.Copy(withKept.now.Secrets, e.memory.kept)

	for host, names := range awaited {
		if slices.ContainsFunc(names, func(name string) bool { return !e.keepsEarlier(name) }) {
			continue
		}

		applied := e.history.Hosts[host]
		switch other := withKept.inputDoubt(host, inputEvent(&withKept, host), f.Follow); {
		case other.Wait != "":
		case other.Stands():
			f.Doubts[host] = other
		case applied.Incomplete && applied.Repeats: // the failed run is repeated
			f.Doubts[host] = converge.Doubt{Cause: f.Doubts[host].Cause, Groups: f.Doubts[host].Groups}
		}
	}
}

// awaitUnkept makes all hosts wait, also new ones, if a run would give them a value that none of
// their peers has.
func (s secretSharing) awaitUnkept(e *evidence, f *converge.Facts) {
	for _, name := range slices.Sorted(maps.Keys(e.now.Secrets)) {
		present := secretValue{name, e.now.Secrets[name]}
		isInUse := slices.ContainsFunc(s.jobsSharing(*f, present), func(job string) bool {
			_, hasValue := s.memoryOf(job).secretUse.values[present]
			return hasValue
		})
		lacksValue := !isInUse && !e.keepsEarlier(name) && e.namesSecret(name)
		if !lacksValue || s.sharedObstacle(*f, present).Why == "" {
			continue
		}

		f.Wait = cmp.Or(f.Wait, fmt.Sprintf(waitUnkept, name))
		for host, doubt := range f.Doubts {
			doubt.Blocked = doubt.Blocked || slices.Contains(doubt.Secrets, name)
			f.Doubts[host] = doubt
		}
	}
}

// awaitRestoredSecrets makes all hosts wait, also new ones, if a run would give them a kept value
// that they may have replaced after the backup.
func (s secretSharing) awaitRestoredSecrets(e *evidence, f *converge.Facts) {
	for _, name := range slices.Sorted(maps.Keys(e.now.Secrets)) {
		if !e.keepsEarlier(name) || !e.mayHaveRotatedSinceBackup(name, f.Doubts) {
			continue
		}

		wait := fmt.Sprintf(waitRestoredSecret, name)
		if why := s.secretWait(*f, secretValue{name, e.now.Secrets[name]}).why; why != "" {
			wait += " " + why
		}
		f.Wait = cmp.Or(f.Wait, wait)
	}
}

// mayHaveRotatedSinceBackup reports whether a host may have got a secret from a run that a restore
// has lost.
func (e *evidence) mayHaveRotatedSinceBackup(name string, doubts map[string]converge.Doubt) bool {
	for host, applied := range e.history.Hosts {
		row, r := e.rows[host], e.results[host]
		isGone := row.State == model.ConvergenceDeparted || row.Unselected
		if isGone || !applied.Started.Before(e.restore.At) {
			continue
		}

		isUnverified := doubts[host].Cause.Kind == model.ReasonRestored
		checkedPresent := e.hasSecret(host, name) && e.snapshotOf(r.Run).SecretDigest(name) == e.now.Secrets[name]
		hasPresent := checkedPresent && r.Found() == model.HostInSync && !slices.Contains(doubts[host].Secrets, name)
		if isUnverified || hasPresent {
			return true
		}
	}
	return false
}
