package reconcile

import (
	"cmp"
	"testing"
	"time"

	"volant/controller/project/reads"
	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/setup/jobs"
	"volant/controller/server/status/inputs"
	"volant/controller/server/status/revision"
	"volant/controller/server/storage/store"
)

// visit is a run or a check of the host a, in an inventory with the hosts a, d1 and d2.
type visit struct {
	reads            record.Reads
	check, repeats   bool
	ignored, rescued int
	confirms         bool             // as in inputs.Earlier
	found            model.HostStatus // if set, a task has reported a change; default: in sync
}

var visitedHosts = []string{"a", "d1", "d2"}

// evidenceOfVisits returns the evidence of a converging job, without the present inputs.
func evidenceOfVisits(t *testing.T, visits []visit) *evidence {
	t.Helper()
	e := &evidence{
		job: &jobs.Job{Converge: jobs.Converge{On: true}}, sets: map[string]store.RunInputSet{},
		memory: &jobMemory{snapshots: map[string]*inputs.Snapshot{}}, results: map[string]store.HostResult{},
	}
	for i, v := range visits {
		earlier := map[string]inputs.Earlier{}
		if !v.check {
			earlier["a"] = inputs.Earlier{Run: e.snapshotOf(e.history.Hosts["a"].Run), Confirmed: v.confirms}
		}
		summary := &record.Summary{
			Run: &record.Run{}, Hosts: &record.Hosts{Hosts: visitedHosts, Check: v.check}, State: record.StateOK,
			End: &record.End{Hosts: []*record.HostRecap{{Host: "a", OK: 1, Ignored: v.ignored, Rescued: v.rescued}}},
		}
		result := resultOf(string(rune('1'+i)), time.Time{}, cmp.Or(v.found, model.HostInSync))
		if v.found != "" {
			summary.End.Hosts[0].Changed = 1
		}
		s, err := inputs.Decode(inputs.EncodeAfter(&record.Report{Summary: summary, Reads: &v.reads}, earlier))
		if err != nil {
			t.Fatal(err)
		}
		e.sets[result.Run] = store.RunInputSet{Digest: result.Run}
		e.memory.snapshots[result.Run] = s
		e.results["a"] = result
		if v.check {
			continue
		}

		event := revision.Event{Request: int64(i + 1), Revision: "r", Run: result.Run, Repeats: v.repeats, Applied: []string{"a"}}
		if !v.repeats {
			event.Verdict = revision.Released
		}
		e.history = revision.Derive(append(e.history.Events, event))
	}
	return e
}

func TestSecretOfAHandlerStaysPendingUntilARunReadsIt(t *testing.T) {
	const changed = "The secret db changed"
	const ofHandler = changed + ", and a handler or task that reads it has not succeeded since. Apply it by hand, acknowledge this finding, and run the job"
	unread := func(digest string) record.Reads {
		return record.Reads{Secrets: map[string]string{inputs.VariableKey("db", "db"): digest}}
	}
	byTask := func(digest string) record.Reads {
		r := unread(digest)
		r.Variables = map[string]string{"db": "0"}
		return r
	}
	byHandler := func(digest string) record.Reads {
		r := byTask(digest)
		r.Handlers = &record.Skippable{Variables: []string{"db"}}
		return r
	}
	byHandlerOn := func(hosts, digest string) visit {
		r := byHandler(digest)
		r.ByHandlers = &record.Readers{Variables: map[string]string{"db": hosts}}
		return visit{reads: r}
	}
	byNamed := func(digest string, handlers ...string) visit { // the run has at least x and y
		v := byHandlerOn("0", digest)
		v.reads.EachHandler = map[string]*record.Readers{"x": nil, "y": nil}
		for _, handler := range handlers {
			v.reads.EachHandler[handler] = v.reads.ByHandlers
		}
		return v
	}
	failing := func(digest string) visit {
		r := byTask(digest)
		r.OnlyFailed = &record.Readers{Variables: r.Variables}
		return visit{reads: r, ignored: 1}
	}
	both := byNamed("1", "x", "y")
	written := visit{reads: byTask("1")}
	rescued := visit{reads: unread("2"), rescued: 1}
	release := visit{reads: byHandler("1")}
	followed := visit{reads: unread("2"), repeats: true}
	confirmed := visit{reads: unread("2"), confirms: true}
	notified := visit{reads: byHandler("2"), repeats: true}

	for name, c := range map[string]struct {
		visits           []visit
		now, cause, wait string
	}{
		"one of two handlers":       {[]visit{both, byNamed("2", "x")}, "2", ofHandler, waitHandler},
		"the other one later":       {[]visit{both, byNamed("2", "x"), byNamed("2", "y")}, "2", "", ""},
		"the other one by hand":     {[]visit{both, byNamed("2", "x"), confirmed}, "2", "", ""},
		"a renamed handler":         {[]visit{byNamed("1", "old"), byNamed("2", "x")}, "2", "", ""},
		"an ignored failure":        {[]visit{written, failing("2"), failing("2")}, "2", ofHandler, waitHandler},
		"a task that always fails":  {[]visit{failing("1"), failing("2")}, "2", "", ""},
		"a rescue leaves it out":    {[]visit{written, rescued, rescued}, "2", ofHandler, waitHandler},
		"a run after the rescue":    {[]visit{written, rescued, {reads: byTask("2")}}, "2", "", ""},
		"before a run":              {[]visit{release}, "2", changed, ""},
		"a run without it":          {[]visit{release, followed}, "2", ofHandler, waitHandler},
		"two such runs":             {[]visit{release, followed, followed}, "2", ofHandler, waitHandler},
		"a check without it":        {[]visit{release, followed, {reads: unread("2"), check: true}}, "2", ofHandler, waitHandler},
		"another task reads it":     {[]visit{release, {reads: byTask("2")}}, "2", ofHandler, waitHandler},
		"another task applies it":   {[]visit{release, {reads: byTask("2"), found: model.HostInSync}}, "2", ofHandler, waitHandler},
		"a handler of another host": {[]visit{byHandlerOn("1", "1"), {reads: byTask("2")}}, "2", "", ""},
		"that handler and a check":  {[]visit{byHandlerOn("1", "1"), {reads: byTask("2"), check: true}}, "2", "", ""},
		"it runs again elsewhere":   {[]visit{byHandlerOn("0-1", "1"), byHandlerOn("1", "2")}, "2", ofHandler, waitHandler},
		"it runs again on the host": {[]visit{byHandlerOn("0-1", "1"), byHandlerOn("0", "2")}, "2", "", ""},
		"a check reads it":          {[]visit{release, {reads: byTask("2"), check: true}}, "2", changed, ""},
		"the earlier value":         {[]visit{release, followed}, "1", "", ""},
		"the handler runs":          {[]visit{release, followed, notified}, "2", "", ""},
		"a later run without it":    {[]visit{release, notified, followed}, "2", "", ""},
		"the next rotation":         {[]visit{release, notified, followed}, "3", ofHandler, waitHandler},
		"a full run without it":     {[]visit{release, {reads: unread("2")}}, "2", ofHandler, waitHandler},
		"a rotation after that":     {[]visit{release, {reads: unread("1")}}, "2", ofHandler, waitHandler},
		"a user confirms it":        {[]visit{release, followed, confirmed}, "2", "", ""},
		"a rotation after the user": {[]visit{release, followed, confirmed}, "3", ofHandler, waitHandler},
		"the job loses the secret":  {[]visit{release, {}}, "2", "", ""},
		"a condition skips a task":  {[]visit{{reads: byTask("1")}, followed}, "2", "", ""},
	} {
		e := evidenceOfVisits(t, c.visits)
		e.setPresent(survey{}, secretReading{digests: map[string]string{"db": c.now}}, nil, nil)
		if cause, wait := textOf(inputEvent(e, "a")), e.doubtOf("a", model.FollowSecrets).Wait; cause != c.cause || wait != c.wait {
			t.Errorf("%s: expected the cause %q and the reason %q, got %q and %q", name, c.cause, c.wait, cause, wait)
		}
	}
}

func TestAnotherOrderIsCheckedBeforeItCounts(t *testing.T) {
	const order, reordered = reads.OrderPrefix + "db", "Group db has another order"
	same := record.Values{order: {"0": "1", "1": "2"}}
	swapped := record.Values{order: {"0": "2", "1": "1"}}
	reading := func(values record.Values) record.Reads {
		return record.Reads{Variables: map[string]string{order: "0"}, Values: values}
	}
	release := visit{reads: reading(same)}
	differs := visit{reads: reading(swapped), check: true, found: model.HostPending}

	for name, c := range map[string]struct {
		visits []visit
		now    record.Values
		cause  string
	}{
		"the same order":         {[]visit{release}, same, ""},
		"other positions only":   {[]visit{release}, record.Values{order: {"9": "1", "10": "2"}}, ""},
		"not read":               {[]visit{{}}, swapped, ""},
		"another order":          {[]visit{release}, swapped, model.Event{Kind: model.ReasonOrderChanged}.Text()},
		"it makes no difference": {[]visit{release, {reads: reading(swapped), check: true}}, swapped, ""},
		"it makes a difference":  {[]visit{release, differs}, swapped, reordered},
		"a command reads it":     {[]visit{release, {check: true}}, swapped, reordered},
		"a run has applied it":   {[]visit{release, differs, {reads: reading(swapped), repeats: true}}, swapped, ""},
	} {
		e := evidenceOfVisits(t, c.visits)
		listing := &record.Listing{Hosts: visitedHosts, Values: c.now}
		e.setPresent(survey{inventory: listing, variables: []string{order}}, secretReading{}, nil, nil)
		waits := e.doubtOf("a", model.FollowInventory).Wait == waitOrder // a run for each listing would never end
		if cause := textOf(inputEvent(e, "a")); cause != c.cause || waits != (c.cause == reordered) {
			t.Errorf("%s: expected the cause %q, got %q, and waiting: %t", name, c.cause, cause, waits)
		}
	}
}

func TestVariableOfAHandlerIsComparedAfterLaterRuns(t *testing.T) {
	port := func(digest string) record.Values { return record.Values{"port": {digest: "0"}} }
	release := visit{reads: record.Reads{
		Variables: map[string]string{"port": "0"}, Values: port("1"), Handlers: &record.Skippable{Variables: []string{"port"}},
	}}
	confirmed := visit{reads: record.Reads{Values: port("2")}, confirms: true}
	for name, c := range map[string]struct {
		second visit
		now    string
		want   model.ReasonKind
	}{
		"not confirmed": {visit{}, "2", model.ReasonInputChanged},
		"confirmed":     {confirmed, "2", ""},
		"changed again": {confirmed, "3", model.ReasonInputChanged},
	} {
		e := evidenceOfVisits(t, []visit{release, c.second})
		e.sets["2"] = store.RunInputSet{Digest: "2", Started: time.Unix(1, 0)} // after the listing
		listing := &record.Listing{Hosts: visitedHosts, Values: port(c.now)}
		e.setPresent(survey{inventory: listing, variables: []string{"port"}}, secretReading{}, nil, nil)
		if got := inputEvent(e, "a"); got.Kind != c.want {
			t.Errorf("%s: expected the event %q, got %+v", name, c.want, got)
		}
	}
}
