package notify

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/setup/settings"
	"volant/controller/server/status/runindex"
	"volant/controller/server/storage/store"
	"volant/internal/testkit/sample"
	"volant/internal/testkit/storetest"
)

// fixture is a notifier whose clock the test sets. Its webhooks lead to a server of the test.
type fixture struct {
	*Notifier
	t       *testing.T
	now     time.Time
	request int64
	files   map[string]string // of the project

	mu     sync.Mutex
	got    []string // bodies
	answer http.HandlerFunc
}

func newFixture(t *testing.T, on ...string) *fixture {
	t.Helper()
	dir := t.TempDir()
	db, err := storetest.Open(t, filepath.Join(dir, "volant.db"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := db.Close(); err != nil {
			t.Error(err)
		}
	})
	f := &fixture{t: t, now: time.Now().Add(-time.Hour)}
	hook := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body) // a test that fails says what came
		f.mu.Lock()
		defer f.mu.Unlock()
		f.got = append(f.got, string(body))
		if f.answer != nil {
			f.answer(w, r)
		}
	}))
	t.Cleanup(hook.Close)
	set := settings.Defaults()
	set.Notify = map[string]settings.Notify{"ops": {On: on, Webhook: &settings.Webhook{URL: hook.URL, Template: "{{.Title}}|{{.Text}}", Headers: map[string]string{"Authorization": "token"}}}}
	f.Notifier, err = New(Config{
		DB: db, History: runindex.New(db, record.Dir(filepath.Join(dir, "records"))), Settings: set, Address: "https://volant.example.com",
		Wants: func(string, string) []string { return []string{"ops", "nobody"} }, Log: slog.New(slog.DiscardHandler), Now: func() time.Time { return f.now },
		Secret: func(_ context.Context, name string) (string, error) { return "secret " + name, nil },
	})
	if err != nil {
		t.Fatal(err)
	}
	return f
}

// look creates and sends notifications, and returns those received since the last call.
func (f *fixture) look() []string {
	f.t.Helper()
	if err := f.evaluate(f.t.Context()); err != nil {
		f.t.Fatal(err)
	}
	if _, err := f.send(f.t.Context()); err != nil {
		f.t.Fatal(err)
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	got := f.got
	f.got = nil
	return got
}

// run puts a run of the job into the history, and its request into the queue.
func (f *fixture) run(ends map[string]sample.Outcome, options string) {
	f.t.Helper()
	f.now = f.now.Add(time.Minute)
	id, err := sample.Write(string(f.History.Records()), sample.Run{
		Job: "infra/site", Begun: f.now, Hosts: []string{"web1", "web2"}, Key: "SHA256:" + strings.Repeat("a", 43), Files: f.files, Check: strings.Contains(options, "check"), Tasks: []sample.Task{{Name: "Install <nginx>", On: func(h string) sample.Outcome { return ends[h] }}},
	})
	if err == nil {
		err = f.History.Add(f.t.Context(), id)
	}
	if err != nil {
		f.t.Fatal(err)
	}
	f.put("over", id, options, "")
}

func (f *fixture) put(state, run, options, text string) {
	f.t.Helper()
	f.request++
	cause := map[string]model.Cause{"broken": model.CauseStartFailed, "withdrawn": model.CauseCanceled}[state]
	storetest.Exec(f.t, f.DB, "INSERT INTO requests (project, job, state, spec, who, reason, asked, begun, run, error, cause) VALUES ('infra', 'site', $1, $2, 'schedule', '', 0, $3, $4, $5, $6)",
		state, specOf(model.BySchedule, options), f.request, run, text, string(cause))
}

// specOf returns the stored spec of a trigger's request. options are JSON.
func specOf(by model.RequesterKind, options string) string {
	return fmt.Sprintf(`{"project": "infra", "job": "site", "requester": {"kind": %q, "name": %[1]q}, "options": %s}`, by, options)
}

var (
	failed  = map[string]sample.Outcome{"web1": {Is: record.Failed, Message: "no space\non /var"}}
	lost    = map[string]sample.Outcome{"web1": {Is: record.Unreachable, Message: "no route"}}
	offline = map[string]sample.Outcome{"web1": {Is: record.Unreachable, Message: "no route", Offline: true}}
	edited  = map[string]sample.Outcome{"web1": {Is: record.Changed, File: "/etc/motd", Before: "a\n", After: "b\n"}}
)

const cannotEvaluate = "infra/site: check mode could not evaluate some hosts|Install <nginx> on web1: no space"

// TestEachOutcomeChangeNotifiesOnce: each change of the outcome sends one notification, and an unchanged outcome none.
func TestEachOutcomeChangeNotifiesOnce(t *testing.T) {
	f := newFixture(t)
	for i, c := range []struct {
		ends    map[string]sample.Outcome
		options string
		want    string // "" for no notice
	}{
		{nil, "{}", ""},
		{failed, "{}", "infra/site failed|Install <nginx> on web1: no space"},
		{failed, "{}", ""},
		{nil, `{"limit":"web2"}`, ""}, // tells nothing of the others
		{nil, `{"check":true}`, ""},
		{edited, `{"check":true}`, "infra/site: hosts have drifted|Install <nginx> on web1"},
		{failed, `{"check":true}`, cannotEvaluate},
		{lost, "{}", "infra/site: some hosts were unreachable|Install <nginx> on web1: no route"},
		{edited, "{}", "infra/site has recovered|"},
		{nil, "{}", ""},
		{nil, `{"check":true}`, "infra/site has recovered|"},
	} {
		f.run(c.ends, c.options)
		if got := strings.Join(f.look(), "; "); got != c.want {
			t.Errorf("run %d: told %q, want %q", i+1, got, c.want)
		}
	}
	f.files = map[string]string{"site.yml": "b"}
	f.run(nil, "{}")
	f.files = map[string]string{"site.yml": "c"}
	f.run(edited, `{"check":true}`)
	if got := f.look(); len(got) != 0 {
		t.Errorf("what was not rolled out yet has not drifted: %q", got)
	}
	f.put("broken", "", "{}", "The program is not there.")
	if got := f.look(); !slices.Equal(got, []string{"infra/site failed|The program is not there."}) {
		t.Errorf("a run that did not begin: %q", got)
	}
	list, err := f.List(t.Context(), 0, 100)
	if err != nil || len(list) != 7 || list[0].State != model.DeliverySent || len(list[0].Attempts) != 1 || list[0].Notification.URL != "https://volant.example.com/requests/14" || list[6].Notification.Number != 1 {
		t.Errorf("on record: %+v, %v", list, err)
	}
	for job, want := range map[string]int{"site": len(list), "other": 0} {
		p := &model.Permissions{Projects: map[string]model.ProjectRights{"infra": {Jobs: map[string]model.Rights{job: model.RightView}}}}
		if list, err := f.List(model.WithPermissions(t.Context(), p), 0, 100); err != nil || len(list) != want {
			t.Errorf("a viewer of the job %s sees %d notifications (%v), want %d", job, len(list), err, want)
		}
	}
}

// TestSilencedFindingsDoNotNotify: silenced findings cause no notification.
func TestFailureOmitsRescuedErrors(t *testing.T) {
	f := newFixture(t)
	f.run(map[string]sample.Outcome{"web1": failed["web1"], "web2": {Is: record.Failed, Message: "busy", Rescued: true}}, "{}")
	if got := strings.Join(f.look(), ""); !strings.Contains(got, "web1: no space") || strings.Contains(got, "web2") {
		t.Errorf("expected only the failure of web1, got %q", got)
	}
}

func TestSilencedFindingsDoNotNotify(t *testing.T) {
	f := newFixture(t)
	f.now = time.Now()
	f.run(failed, "{}")
	fleet, err := f.History.Fleet(t.Context(), "")
	if err != nil || len(fleet.Findings) != 1 {
		t.Fatal(fleet, err)
	}
	l := fleet.Findings[0]
	if err := f.History.Mark(t.Context(), &model.Mark{User: "ana", Reason: "known", Until: time.Now().Add(time.Hour), Key: l.Key()}); err != nil {
		t.Fatal(err)
	}
	if got := f.look(); len(got) != 0 {
		t.Errorf("it is told: %q", got)
	}
	f.run(failed, "{}")
	f.now = f.now.Add(2 * time.Hour)
	if got := f.look(); len(got) != 1 {
		t.Errorf("afterwards it is told as %q", got)
	}
}

// TestTargetGetsOnlyWantedOutcomes covers targets that want only some outcomes.
func TestTargetGetsOnlyWantedOutcomes(t *testing.T) {
	for _, c := range []struct {
		on            []string
		last, outcome string
		tell          bool
		knows         string
	}{
		{nil, "", "ok", false, "ok"},
		{nil, "", "changed", false, "ok"},
		{nil, "failed", "changed", true, "ok"},
		{nil, "failed", "unknown", true, "unknown"},
		{nil, "unknown", "unknown", false, "unknown"},
		{nil, "unknown", onlyPending, true, "ok"},
		{nil, "drifted", onlyPending, false, "drifted"},
		{nil, "ok", unevaluated, true, unevaluated},
		{nil, unevaluated, unevaluated, false, unevaluated},
		{nil, unevaluated, "unknown", true, "unknown"},
		{[]string{"failed"}, "ok", "unknown", true, "unknown"},
		{[]string{"drifted"}, "ok", "unknown", false, "ok"},
		{nil, "failed", "", false, "failed"},
		{nil, "failed", "unreachable", true, "unreachable"},
		{[]string{"failed"}, "failed", "ok", false, "ok"},
		{[]string{"failed"}, "failed", "drifted", false, "failed"},
		{[]string{"failed"}, "ok", "failed", true, "failed"},
		{[]string{"failed"}, "ok", "no hosts", true, "failed"},
		{[]string{"changed"}, "ok", "changed", true, "changed"},
	} {
		if tell, knows := next(settings.Notify{On: c.on}, c.last, c.outcome); tell != c.tell || knows != c.knows {
			t.Errorf("on %q, after %q, %q: %v, %q", c.on, c.last, c.outcome, tell, knows)
		}
	}
}

// TestRetriesBackOffAndEnd: a refused notification is retried at growing intervals, and finally given up.
func TestRetriesBackOffAndEnd(t *testing.T) {
	f := newFixture(t)
	f.answer = func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Authorization") != "secret token" {
			t.Errorf("the header has %q", r.Header.Get("Authorization"))
		}
		http.Error(w, "come back\nlater", http.StatusServiceUnavailable)
	}
	f.run(failed, "{}")
	begun, tries := f.now, 0
	for range 2000 { // minutes
		tries += len(f.look())
		f.now = f.now.Add(time.Minute)
	}
	list, err := f.List(t.Context(), 0, 10)
	if err != nil || len(list) != 1 || list[0].State != model.DeliveryFailed || tries != maxAttempts || len(list[0].Attempts) != maxAttempts {
		t.Fatalf("%d tries: %+v, %v", tries, list, err)
	}
	if last := list[0].Attempts[maxAttempts-1]; last.At.Sub(begun) > giveUpAfter || last.At.Sub(begun) < 8*time.Hour || last.Error != "the webhook returned 503 Service Unavailable: come back later " {
		t.Errorf("the last try: %+v", last)
	}
	if n, err := f.Undelivered(t.Context()); n != 0 || err != nil { // it was a day ago
		t.Errorf("%d did not arrive, %v", n, err)
	}
}

// TestEchoedSecretsAreHidden: a receiver that echoes the request does not expose the secrets of a webhook.
func TestEchoedSecretsAreHidden(t *testing.T) {
	f := newFixture(t)
	hook := f.Settings.Notify["ops"].Webhook
	address := hook.URL + "/services/T0123/walnut-cabinet-17?key=lantern-cellar-9"
	hook.URL, hook.Secret = "", "address"
	f.Secret = func(_ context.Context, name string) (string, error) {
		return map[string]string{"address": address, "token": "Bearer gravel-orchard-3"}[name], nil
	}
	f.answer = func(w http.ResponseWriter, r *http.Request) {
		w.WriteHeader(http.StatusNotFound)
		_, _ = fmt.Fprintf(w, "Cannot POST %s with %s (%q)%s", r.URL, r.Header.Get("Authorization"), r.URL.Query(), strings.Repeat(".", 280)+r.URL.Path) // the client disconnected
	}
	f.run(failed, "{}")
	f.look()
	list, err := f.List(t.Context(), 0, 10)
	if err != nil || len(list) != 1 || len(list[0].Attempts) != 1 {
		t.Fatalf("%+v, %v", list, err)
	}
	said := list[0].Attempts[0].Error
	for _, secret := range []string{"walnut", "lantern", "gravel"} {
		if strings.Contains(said, secret) {
			t.Errorf("it tells %s: %s", secret, said)
		}
	}
	if !strings.HasPrefix(said, "the webhook returned 404 Not Found: Cannot POST ") {
		t.Error(said)
	}
}

// TestPossibleDeliveryIsNotRepeated: a notification that may have arrived is not sent again.
func TestPossibleDeliveryIsNotRepeated(t *testing.T) {
	f := newFixture(t)
	f.answer = func(w http.ResponseWriter, _ *http.Request) {
		conn, _, err := http.NewResponseController(w).Hijack()
		if err == nil {
			err = conn.Close()
		}
		if err != nil {
			t.Error(err)
		}
	}
	f.run(failed, "{}")
	came := 0
	for range 10 {
		came += len(f.look())
		f.now = f.now.Add(time.Hour)
	}
	if came != 1 {
		t.Errorf("it came %d times", came)
	}
	list, err := f.List(t.Context(), 0, 10)
	if err != nil || len(list) != 1 || list[0].State != model.DeliveryUnknown || len(list[0].Attempts) != 1 {
		t.Errorf("on record: %+v, %v", list, err)
	}
}

// TestRestart: a new server sends queued notifications, but not one that was being sent.
func TestRestart(t *testing.T) {
	f := newFixture(t)
	for _, title := range []string{"waits", "was being sent"} {
		if err := f.DB.Update(t.Context(), func(tx *store.Tx) error { return f.add(t.Context(), tx, "ops", &Notification{Title: title}) }); err != nil {
			t.Fatal(err)
		}
	}
	storetest.Exec(f.t, f.DB, "UPDATE notices SET state = 'sending' WHERE id = 2")
	if err := f.resume(t.Context()); err != nil {
		t.Fatal(err)
	}
	if got := f.look(); !slices.Equal(got, []string{"waits|"}) {
		t.Errorf("sent: %q", got)
	}
	if list, err := f.List(t.Context(), 0, 10); err != nil || list[0].State != model.DeliveryUnknown || list[1].State != model.DeliverySent {
		t.Errorf("on record: %+v, %v", list, err)
	}
}

// TestWebhookRedirectIsNotFollowed: the redirect of a webhook is not followed, and its URL is not disclosed.
func TestWebhookRedirectIsNotFollowed(t *testing.T) {
	f := newFixture(t)
	other := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { t.Error("the notice went elsewhere") }))
	defer other.Close()
	f.answer = func(w http.ResponseWriter, r *http.Request) {
		http.Redirect(w, r, other.URL, http.StatusTemporaryRedirect)
	}
	if err := f.Test(t.Context(), "ops", "ana"); err != nil {
		t.Fatal(err)
	}
	f.look()
	list, err := f.List(t.Context(), 0, 10)
	if err != nil || list[0].State != model.DeliveryQueued || !strings.Contains(list[0].Attempts[0].Error, "redirects are not followed") {
		t.Errorf("on record: %+v, %v", list[0], err)
	}
	closed := httptest.NewServer(nil)
	closed.Close()
	f.Settings.Notify["ops"].Webhook.URL = closed.URL + "/hooks/hunter22"
	f.now = f.now.Add(time.Hour)
	f.look()
	if list, err = f.List(t.Context(), 0, 10); err != nil || len(list[0].Attempts) != 2 || strings.Contains(fmt.Sprint(list[0].Attempts), "hunter22") {
		t.Errorf("on record: %+v, %v", list[0].Attempts, err)
	}
	if _, ok := errors.AsType[model.UserError](f.Test(t.Context(), "nobody", "ana")); !ok {
		t.Error("a place that there is not is tested")
	}
}

// TestQueueIsBounded: the queue is bounded.
func TestQueueIsBounded(t *testing.T) {
	f := newFixture(t)
	err := f.DB.Update(t.Context(), func(tx *store.Tx) error {
		for range maxQueued + 1 {
			if err := f.add(t.Context(), tx, "ops", &Notification{Title: "a"}); err != nil {
				return err
			}
		}
		return nil
	})
	if list, lerr := f.List(t.Context(), 0, 2); err != nil || lerr != nil || list[0].State != model.DeliveryDropped || list[1].State != model.DeliveryQueued {
		t.Errorf("%+v, %v, %v", list, err, lerr)
	}
}

// TestBuiltinTemplatesEscapeText: the built-in templates produce what the services expect, with any input from hosts and users
// as literal text.
func TestBuiltinTemplatesEscapeText(t *testing.T) {
	const nasty = "\"}<!channel> [a](http://b) ```\n````@all` \x1b[31m\u202e é"
	for name := range examples {
		tmpl, err := parse(name)
		if err != nil {
			t.Fatal(err)
		}
		var b strings.Builder
		if err := tmpl.Execute(&b, &Notification{Title: nasty, Text: nasty, URL: "https://volant.example.com/runs/a"}); err != nil {
			t.Fatal(err)
		}
		if name == "ntfy" {
			continue
		}
		var got map[string]any
		if err := json.Unmarshal([]byte(b.String()), &got); err != nil {
			t.Errorf("%s: %v in %s", name, err, b.String())
		}
		text, _ := got["text"].(string)
		if name == "slack" && strings.Contains(text, "<") || name == "mattermost" && !strings.HasPrefix(text, "`````\n") {
			t.Errorf("%s: %s", name, text)
		}
	}
	for _, bad := range []string{"slak", "{{.Nothing}}", "{{"} {
		if _, err := parse(bad); err == nil {
			t.Errorf("the template %q is taken", bad)
		}
	}
}
