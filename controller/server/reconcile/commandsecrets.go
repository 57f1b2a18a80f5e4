package reconcile

import (
	"slices"
	"time"

	"volant/controller/server/jobs"
	"volant/controller/server/model"
	"volant/controller/server/runindex"
	"volant/controller/server/settings"
)

// The command of a secret may issue new credentials each time. So for a job without converge or
// watch, the server only knows the value that the latest run or check has got, and not for long.

const causeCommandSecret = "A secret from a command may have changed since the last run or check. Add watch to the job to have it read every minute"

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

// unverifiedSecretOf returns the cause of a host that has got a secret whose present value is
// unknown, or zero.
func (e *evidence) unverifiedSecretOf(host string) runindex.Cause {
	for _, name := range e.recorded.expired {
		if e.hasSecret(host, name) {
			return runindex.Cause{Text: causeCommandSecret, Status: model.HostUnknown}
		}
	}
	return runindex.Cause{}
}

// hasSecret reports whether a secret is among the inputs of a host.
func (e *evidence) hasSecret(host, name string) bool {
	return e.snapshotOf(e.history.Hosts[host].Run).HasSecret(host, name) || e.snapshotOf(e.results[host].Run).HasSecret(host, name)
}
