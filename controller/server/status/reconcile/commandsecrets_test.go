package reconcile

import (
	"slices"
	"testing"
	"time"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/setup/jobs"
	"volant/controller/server/status/inputs"
	"volant/controller/server/storage/store"
)

func TestSecretFromACommandIsKnownOnlyFromRecentRuns(t *testing.T) {
	got := func(digest string, readers map[string]string) record.Reads {
		return record.Reads{Secrets: map[string]string{inputs.VariableKey("db", "db"): digest}, Variables: readers}
	}
	byHost := map[string]string{"db": "0"}
	release := visit{reads: got("1", byHost)}
	unknown := []model.ReasonKind{model.ReasonSecretExpired}
	changed := []model.ReasonKind{model.ReasonInputChanged}

	for name, c := range map[string]struct {
		visits []visit // one each hour
		age    time.Duration
		want   []model.ReasonKind
	}{
		"after a run":              {[]visit{release}, time.Second, nil},
		"a minute later":           {[]visit{release}, time.Minute, unknown},
		"no task has read it":      {[]visit{{reads: got("1", nil)}}, time.Hour, nil},
		"after a check":            {[]visit{release, {reads: got("1", byHost), check: true}}, time.Second, nil},
		"a check has a new value":  {[]visit{release, {reads: got("2", nil), check: true}}, time.Second, changed},
		"the change does not fade": {[]visit{release, {reads: got("2", nil), check: true}}, time.Hour, slices.Concat(changed, unknown)},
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
		if got := e.kindsOf("a"); !slices.Equal(got, c.want) {
			t.Errorf("%s: expected %+v, got %+v", name, c.want, got)
		}
	}
}

func TestSecretFromACommandIsUnknownOnceAnotherJobHasGotAnotherValue(t *testing.T) {
	e := evidenceOfVisits(t, []visit{{reads: record.Reads{Secrets: map[string]string{inputs.VariableKey("db", "db"): "1"}, Variables: map[string]string{"db": "0"}}}})
	now := e.sets["1"].Started.Add(time.Second)
	e.recordSecrets([]string{"db"}, now, func(string) time.Time { return now })
	if got := expiredSecret(e, "a"); got.Kind != model.ReasonSecretExpired {
		t.Errorf("expected an expired secret, got %+v", got)
	}
}

func TestHostIsUnknownWhileAnInputCannotBeRead(t *testing.T) {
	release := visit{reads: record.Reads{Secrets: map[string]string{inputs.VariableKey("db", "db"): "1"}, Variables: map[string]string{"db": "0"}}}
	for name, c := range map[string]struct {
		unlisted bool
		failed   []string
		want     model.ReasonKind
	}{
		"its secret":     {false, []string{"db"}, model.ReasonInputUnreadable},
		"another secret": {false, []string{"other"}, ""},
		"the inventory":  {true, nil, model.ReasonInputUnreadable},
	} {
		e := evidenceOfVisits(t, []visit{release})
		e.setPresent(survey{unlisted: c.unlisted}, secretReading{failed: c.failed}, nil, nil)
		if got := unreadableInput(e, "a"); got.Kind != c.want {
			t.Errorf("%s: expected the event %q, got %+v", name, c.want, got)
		}
	}
}

func TestSecretFromALookupCountsForADay(t *testing.T) {
	for name, c := range map[string]struct {
		readers string
		age     time.Duration
		want    model.ReasonKind
	}{
		"before a daily check": {"0", 24 * time.Hour, ""},
		"without one":          {"0", storeLifetime, model.ReasonStoreExpired},
		"on another host":      {"1", storeLifetime, ""},
	} {
		e := evidenceOfVisits(t, []visit{{reads: record.Reads{Stores: map[string]string{"hashi_vault": c.readers}}}})
		e.at = e.results["a"].Started.Add(c.age)
		if got := expiredStore(e, "a"); got.Kind != c.want {
			t.Errorf("%s: expected the event %q, got %+v", name, c.want, got)
		}
	}
}
