package notify

import (
	"encoding/json"
	"slices"
	"strings"
	"sync"
	"testing"

	"volant/internal/testkit/sample"
	"volant/internal/testkit/storetest"
)

const repair = `{"hosts": ["web1"], "remediation": {"run": "earlier"}}`

func TestEachRepairIsNotified(t *testing.T) {
	f := newFixture(t, "repair")
	for _, c := range []struct {
		ends          map[string]sample.Outcome
		options, want string
	}{
		{edited, repair, "infra/site: remediation repaired web1|Changed: Install <nginx> on web1\nRepeats run: earlier"},
		{edited, repair, "infra/site: remediation repaired web1|Changed: Install <nginx> on web1\nRepeats run: earlier"},
		{nil, repair, "infra/site: remediation changed nothing on web1|Repeats run: earlier"},
		{edited, `{"hosts": ["web1"], "remediation": {"run": "check"}}`, "infra/site: remediation changed nothing on web1|Repeats run: check"}, // run makes it a check, as for an empty plan
		{failed, repair, "infra/site: remediation failed on web1|Install <nginx> on web1: no space\nRepeats run: earlier"},
		{lost, repair, "infra/site: remediation failed on web1|Install <nginx> on web1: no route\nRepeats run: earlier"},
		{offline, repair, "infra/site: remediation failed on web1|Install <nginx> on web1: no route\nRepeats run: earlier"},
		{edited, `{"check": true, ` + repair[1:], ""}, // its plan
		{edited, `{"hosts": ["web1"]}`, ""},
	} {
		f.run(c.ends, c.options)
		if got := strings.Join(append(f.look(), f.look()...), "\n\n"); got != c.want {
			t.Errorf("expected %q, got %q", c.want, got)
		}
	}
	f.put("broken", "", repair, "The secret is missing.")
	f.put("withdrawn", "", repair, "The drift has cleared.")
	f.expect("", "infra/site: remediation failed on web1|The secret is missing.\nRepeats run: earlier")
}

func TestRepairsAreNotNotifiedByDefault(t *testing.T) {
	f := newFixture(t)
	f.run(edited, repair)
	f.run(failed, repair)
	f.expect("")
}

func TestSeveralServersNotifyARepairOnce(t *testing.T) {
	t.Setenv("VOLANT_TEST_POSTGRES", "1")
	f := newFixture(t, "repair")
	f.Settings.Notify["ops"].Webhook.Template = "json"
	const commit = "0123456789abcdef0123456789abcdef01234567"
	f.run(edited, repair)
	storetest.Exec(t, f.DB, `UPDATE requests SET spec = replace(spec, '"options":', '"content": {"commit": "`+commit+`"}, "options":')`)
	var all sync.WaitGroup
	for range 4 {
		n, err := New(f.Config)
		if err != nil {
			t.Fatal(err)
		}
		all.Go(func() {
			if err := n.evaluate(t.Context()); err != nil {
				t.Error(err)
			}
		})
	}
	all.Wait()
	bodies := f.look()
	var got Notification
	if len(bodies) != 1 || json.Unmarshal([]byte(bodies[0]), &got) != nil {
		t.Fatalf("expected one notification in JSON, got %q", bodies)
	}
	if got.Outcome != "repair" || got.Result != "repaired" || got.Commit != commit || !slices.Equal(got.Hosts, []string{"web1"}) ||
		!slices.Equal(got.Tasks, []string{"Install <nginx>"}) || got.Run == "" || got.URL != f.Address+"/runs/"+got.Run {
		t.Errorf("expected the result, commit, hosts, tasks and link of the repair, got %s", bodies[0])
	}
	if text := got.plain(); !strings.Contains(text, "Commit: 0123456789ab\n") || !strings.Contains(text, got.URL) {
		t.Errorf("expected the commit and the link in a mail, got %q", text)
	}
}
