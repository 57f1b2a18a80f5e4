package reconcile

import (
	"slices"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/setup/jobs"
	"volant/controller/server/setup/settings"
)

// The command of a secret may issue new credentials each time. So for a job without converge or
// watch, the server only knows the value that the latest run or check has got, and not for long.

// commandSecretLifetime is how long such a value counts as the present one. The server caches the
// output of a command for as long.
const commandSecretLifetime = time.Minute

// recordedSecrets are the secrets that only runs read, as the latest run with each has got them.
type recordedSecrets struct {
	digests map[string]string
	expired []string
	expires time.Time // the first of the others; zero without any
}

// commandSecrets returns those of some secrets whose commands the server does not start for a job.
func commandSecrets(s *settings.Settings, j *jobs.Job, names []string) []string {
	if j.Converge.On || j.Watch.On {
		return nil
	}
	configured := s.Current().Secrets
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool { return len(configured[name].Command) == 0 })
}

// recordSecrets takes the present values of some secrets from the runs. Call it before setPresent.
// changed says when a command last printed another value, for any job.
func (e *evidence) recordSecrets(names []string, now time.Time, changed func(name string) time.Time) {
	r := recordedSecrets{digests: map[string]string{}}
	for _, name := range names {
		var latest time.Time
		for run, set := range e.sets {
			if digest := e.snapshotOf(run).SecretDigest(name); digest != "" && !set.Started.Before(latest) {
				latest = set.Started
				r.digests[name] = digest
			}
		}

		switch end := latest.Add(commandSecretLifetime); {
		case !now.Before(end), changed(name).After(latest):
			r.expired = append(r.expired, name)
		case r.expires.IsZero() || end.Before(r.expires):
			r.expires = end
		}
	}
	e.recorded = r
}

// expiredSecret is about a host that has got such a secret, if its present value is unknown.
func expiredSecret(e *evidence, host string) model.Event {
	hasGot := func(name string) bool { return e.hasSecret(host, name) }
	return eventIf(slices.ContainsFunc(e.recorded.expired, hasGot), model.ReasonSecretExpired)
}

// storeLifetime is how long a secret that a lookup has read from a store counts as the present one.
// A daily check keeps a host from exceeding it.
const storeLifetime = 25 * time.Hour

// expiredStore is about a host that has got such a secret. Only a run or a check can read it again.
func expiredStore(e *evidence, host string) model.Event {
	r := e.results[host]
	if !e.hasPassed(r.Started.Add(storeLifetime)) {
		return model.Event{}
	}

	lookups := e.snapshotOf(e.history.Hosts[host].Run).StoresOf(host)
	if len(lookups) == 0 {
		lookups = e.snapshotOf(r.Run).StoresOf(host)
	}
	if len(lookups) == 0 {
		return model.Event{}
	}
	return model.Event{Kind: model.ReasonStoreExpired, Names: lookups[:1]}
}

// hasSecret reports whether a secret is among the inputs of a host.
func (e *evidence) hasSecret(host, name string) bool {
	return e.snapshotOf(e.history.Hosts[host].Run).HasSecret(host, name) || e.snapshotOf(e.results[host].Run).HasSecret(host, name)
}
