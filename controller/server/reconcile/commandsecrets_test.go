package reconcile

import (
	"testing"
	"time"

	"volant/controller/record"
	"volant/controller/server/inputs"
	"volant/controller/server/jobs"
	"volant/controller/server/model"
	"volant/controller/server/runindex"
	"volant/controller/server/store"
)

func TestSecretFromACommandIsKnownOnlyFromRecentRuns(t *testing.T) {
	got := func(digest string, readers map[string]string) record.Reads {
		return record.Reads{Secrets: map[string]string{inputs.VariableKey("db", "db"): digest}, Variables: readers}
	}
	byHost := map[string]string{"db": "0"}
	release := visit{reads: got("1", byHost)}
	unknown := runindex.Cause{Text: causeCommandSecret, Status: model.HostUnknown}
	changed := runindex.Cause{Text: "The secret db changed", Status: model.HostPending}

	for name, c := range map[string]struct {
		visits []visit // one each hour
		age    time.Duration
		want   runindex.Cause
	}{
		"after a run":              {[]visit{release}, time.Second, runindex.Cause{}},
		"a minute later":           {[]visit{release}, time.Minute, unknown},
		"no task has read it":      {[]visit{{reads: got("1", nil)}}, time.Hour, runindex.Cause{}},
		"after a check":            {[]visit{release, {reads: got("1", byHost), check: true}}, time.Second, runindex.Cause{}},
		"a check has a new value":  {[]visit{release, {reads: got("2", nil), check: true}}, time.Second, changed},
		"the change does not fade": {[]visit{release, {reads: got("2", nil), check: true}}, time.Hour, changed},
	} {
		e := evidenceOfVisits(t, c.visits)
		e.job = &jobs.Job{}
		var started time.Time
		for i := range c.visits {
			run := string(rune('1' + i))
			started = time.Unix(0, 0).Add(time.Duration(i) * time.Hour)
			e.sets[run] = store.RunInputSet{Digest: run, Started: started}
		}

		e.recordSecrets([]string{"db"}, started.Add(c.age), func(string) time.Time { return time.Time{} })
		e.setPresent(survey{}, secretReading{}, nil, nil)
		if a := e.assessHost("a", nil, nil); a.cause != c.want {
			t.Errorf("%s: expected %+v, got %+v", name, c.want, a.cause)
		}
	}
}

func TestSecretFromACommandIsUnknownOnceAnotherJobHasGotAnotherValue(t *testing.T) {
	e := evidenceOfVisits(t, []visit{{reads: record.Reads{Secrets: map[string]string{inputs.VariableKey("db", "db"): "1"}, Variables: map[string]string{"db": "0"}}}})
	now := e.sets["1"].Started.Add(time.Second)
	e.recordSecrets([]string{"db"}, now, func(string) time.Time { return now })
	if got := e.unverifiedSecretOf("a"); got.Status != model.HostUnknown {
		t.Errorf("expected an unknown host, got %+v", got)
	}
}

func TestHostIsUnknownWhileAnInputCannotBeRead(t *testing.T) {
	release := visit{reads: record.Reads{Secrets: map[string]string{inputs.VariableKey("db", "db"): "1"}, Variables: map[string]string{"db": "0"}}}
	for name, c := range map[string]struct {
		unlisted bool
		failed   []string
		want     model.HostStatus
	}{
		"its secret":     {false, []string{"db"}, model.HostUnknown},
		"another secret": {false, []string{"other"}, ""},
		"the inventory":  {true, nil, model.HostUnknown},
	} {
		e := evidenceOfVisits(t, []visit{release})
		e.setPresent(survey{unlisted: c.unlisted}, secretReading{failed: c.failed}, nil, nil)
		if got := e.assessHost("a", nil, nil).cause; got.Status != c.want {
			t.Errorf("%s: expected the status %q, got %+v", name, c.want, got)
		}
	}
}
