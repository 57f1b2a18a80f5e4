package browser

import (
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/status/remediation"
	"volant/controller/server/storage/store"
	"volant/e2e/harness"
	"volant/internal/testkit/sample"
)

// notForms are the POST routes that no form uses, with the reason.
func notForms() map[string]string {
	return map[string]string{"/hooks/{project}": "the webhook of a git server"}
}

// TestEveryFormIsInTheTable fails for a new POST route until TestEveryForm covers it.
func TestEveryFormIsInTheTable(t *testing.T) {
	cases := new(formSite).cases()
	for _, route := range routesOf(t, http.MethodPost) {
		if notForms()[route] == "" && !slices.ContainsFunc(cases, func(c formCase) bool { return c.route == route }) {
			t.Errorf("expected a formCase for the route POST %s", route)
		}
	}
}

// TestEveryForm takes each form through a live update, a reload, Back, the end of the session, a
// mistake, Enter, a lost answer, a double click on a slow network, and a second tab. A case may
// need what an earlier one has done.
func TestEveryForm(t *testing.T) {
	s := newFormSite(t)
	for _, tab := range []*Site{s.Site, s.other} {
		tab.do(command(emulation.SetTimezoneOverride, emulation.SetTimezoneOverrideParams{TimezoneID: readerZone}))
	}
	for _, c := range s.cases() {
		t.Run(strings.ReplaceAll(c.route, "/", " "), func(sub *testing.T) {
			s.t, s.other.t = sub, sub
			defer func() { s.t, s.other.t = t, t }()
			s.gateway.loggedOut.Store(false)
			s.gateway.lossy.Store(false)
			s.takeThrough(c)
		})
	}
	s.expectNoProblems()
}

// readerZone is 14 hours ahead of UTC, so that its days differ from those of the server.
const readerZone = "Pacific/Kiritimati"

func (s *formSite) cases() []formCase {
	return slices.Concat(s.loginCases(), s.accountCases(), s.userCases(), s.enrollmentCases(), s.runCases(), s.jobCases(), s.fleetCases())
}

func at(path string) func() string { return func() string { return path } }

// after returns a page that needs a preparation.
func after(prepare func(), path string) func() string {
	return func() string {
		prepare()
		return path
	}
}

func (s *formSite) loginCases() []formCase {
	const password = harness.ServerPassword
	return []formCase{
		{
			route: "/first/{secret}", page: func() string { return s.first }, session: beginsSession, then: "There are no runs yet",
			values: entries{"name": "ana", "password": password, "again": password}, wrong: entries{"again": "another long password"},
		},
		{
			route: "/invite/{secret}", page: func() string { return s.invite("cy") }, session: beginsSession, then: "There are no runs yet",
			values: entries{"password": password, "again": password}, wrong: entries{"again": "another long password"},
		},
		{route: "/logout", page: at("/account"), session: endsSession, then: "Log in"},
		{
			route: "/login", page: at("/login"), session: beginsSession, then: "There are no runs yet",
			values: entries{"name": "ana", "password": password}, wrong: entries{"password": "a wrong password"},
		},
	}
}

func (s *formSite) accountCases() []formCase {
	const password = "five yellow teapots"
	token := func() { s.post("/account/tokens", url.Values{"name": {"Grafana"}, "scope": {"read"}}) }
	login := func() {
		harness.NewServerClient(s.t, &http.Client{}).PostForm(s.direct+"/login", url.Values{"name": {"ana"}, "password": {harness.ServerPassword}})
	}
	return []formCase{
		{
			route: "/account/tokens", page: at("/account"), values: entries{"name": "CI", "days": "7"}, wrong: entries{"name": " "},
			sends: "scope=admin", then: "volant_",
		},
		{route: "/account/tokens/{id}/remove", page: after(token, "/account"), then: "The token was revoked."},
		{route: "/access/tokens/{id}/remove", page: after(token, "/access/tokens"), then: "The token was revoked."},
		{route: "/account/sessions/{id}/end", page: after(login, "/account"), then: "The session has ended."},
		{
			route: "/account/password", page: at("/account"), then: "Your password was changed",
			values: entries{"old": harness.ServerPassword, "password": password, "again": password}, wrong: entries{"old": "a wrong password"},
		},
		{route: "/account/oidc", page: at("/account"), then: "The provider's login"},
	}
}

func (s *formSite) userCases() []formCase {
	const person, cy = "/access/people/{name}/{action}", "/access/people/cy"
	return []formCase{
		{route: "/access/invitations", page: at("/access"), values: entries{"name": "dee", "role": "operator"}, wrong: entries{"name": "d e"}, then: "/invite/"},
		{route: "/access/invitations/{id}/withdraw", page: at("/access"), then: "The invitation was revoked."},
		{route: person, page: at(cy), form: "[action$='/role']", values: entries{"role": "viewer", "reason": "Moved"}, then: "The role was changed."},
		{route: person, page: at(cy), form: "[action$='/password']", then: "/invite/"},
		{route: person, page: at(cy), form: "[action$='cy/remove']", values: entries{"reason": "Left"}, then: "This user cannot log in."},
		{route: "/notices", page: at("/notices"), then: "Notifications"},
		{route: "/servers/{server}/drain", page: at("/servers"), then: "Undrain"},
		{route: "/servers/{server}/undrain", page: at("/servers"), then: "Drain"},
	}
}

func (s *formSite) enrollmentCases() []formCase {
	const list, host = "/access/callers", "/access/callers/{host}"
	return []formCase{
		{route: list, page: at(list), values: entries{"hosts": "5", "groups": "laptops"}, wrong: entries{"groups": "1st"}, then: "Run this command"},
		{route: "/access/enrollments/{id}/revoke", page: at(list), then: "The enrollment link is revoked."},
		{
			route: host, page: after(func() { s.addEnrolledHost() }, list+"/laptop1"), then: "are saved.",
			values: entries{"groups": "berlin", "variables": "zone=b"}, wrong: entries{"variables": "ansible_user=root"},
		},
		{route: host + "/project", page: at(list), values: entries{"project": "infra"}, then: "The host is reassigned."},
		{route: host + "/jobs", page: at(list), values: entries{"jobs": " "}, wrong: entries{"jobs": "missing"}, then: "are saved."},
		{route: host + "/remove", page: at(list), then: "The host was removed"},
	}
}

func (s *formSite) runCases() []formCase {
	var run string
	const decide, preview = "/requests/{request}/{action}", "what=check"
	guarded := func() string { return s.request("guarded", "{}") }
	selection := func() string {
		s.Open("/hosts")
		c := formCase{route: "/jobs"}
		s.fill(c, entries{"job": "infra/site", "host": "web1"})
		s.leave(c.on(nil, "button().click()"))
		return s.script("location.pathname")
	}
	return []formCase{
		{
			route: "/jobs/{project}/{job}", page: at("/jobs/infra/launch"), sends: preview, then: "launch", wrong: entries{"prompt.count": "many"},
			values: entries{"limit": "web1", "prompt.count": "3", "prompt.api_token": "tok-8f2c", "prompt.note": "two\nlines", "reason": "Try it"},
		},
		{route: "/jobs", page: after(func() { s.release("one") }, "/hosts"), values: entries{"job": "infra/site", "host": "web1"}, then: "1 selected host"},
		{route: "/jobs/{project}/{job}/hosts", page: selection, values: entries{"reason": "Only web1"}, sends: preview, then: "site"},
		{route: "/ask", page: at("/ask"), values: entries{"question": "file /etc is there", "job": "infra/site"}, wrong: entries{"question": "?"}, then: "of 1 host match"},
		{route: "/runs/{run}/again", page: func() string { run = s.release("two"); return run + "/again" }, values: entries{"on": "0"}, then: "Preview"},
		{route: "/runs/{run}/undo", page: func() string { return run + "/undo" }, values: entries{"purge": "yes", "reason": "Too early"}, sends: preview, then: "site"},
		{route: "/jobs/{project}/{job}/remediate", page: after(s.drift, "/jobs/infra/site/remediate?host=web1"), values: entries{"reason": "Edited"}, then: "site"},
		{route: "/jobs/{project}/{job}/rollback", page: at("/jobs/infra/site/rollback"), values: entries{"run_once": "yes", "reason": "Broken"}, then: "site"},
		{route: decide, page: func() string { return guarded() + "?action=reject" }, form: "[action$='/reject']", values: entries{"reason": "Not today"}, then: "Not today"},
		{route: decide, page: guarded, form: "[action$='/cancel']", then: "Canceled"},
		{route: decide, page: guarded, form: "[action$='/approve']", then: "guarded"},
		{route: "/pipelines/{request}/{action}", page: func() string { return s.addHaltedRollout() + "?action=cancel" }, values: entries{"reason": "Give up"}, then: "Canceled"},
	}
}

func (s *formSite) jobCases() []formCase {
	const schedule, site = "/jobs/{project}/{job}/schedules/{schedule}", "/jobs/infra/site#schedules"
	return []formCase{
		{route: "/jobs/{project}", page: at("/jobs"), then: "Jobs"},
		{route: "/pause", page: at("/jobs"), values: entries{"reason": "Freeze"}, wrong: entries{"reason": " "}, then: "paused all runs"},
		{route: "/pause", page: at("/jobs"), then: "Pause all runs"},
		{route: schedule + "/pause", page: at(site), values: entries{"reason": "Holidays"}, then: "Holidays"},
		{route: schedule + "/resume", page: at(site), then: "yearly"},
	}
}

func (s *formSite) fleetCases() []formCase {
	const attention = "/#tab-attention"
	change := func(path string, do func(*store.Tx) error) func() string {
		return after(func() { s.updateDatabase(do) }, path)
	}
	failure := func() {
		task := sample.Task{Name: "Configure", On: func(string) sample.Outcome { return sample.Outcome{Is: record.Failed, Message: "no space"} }}
		if _, err := sample.Write(s.Records, sample.Run{Begun: time.Now(), Hosts: []string{"db1"}, Tasks: []sample.Task{task}}); err != nil {
			s.t.Fatal(err)
		}
		s.reloadUntil(attention, "no space")
	}
	day := time.Now().AddDate(0, 0, 3)
	stop := func(tx *store.Tx) error {
		return tx.UpdateRemediation(s.t.Context(), "infra/watched", nil, remediation.State{"": {Stopped: "It keeps returning."}})
	}
	return []formCase{
		{route: "/findings", page: after(failure, attention), form: "[id^=acknowledge-]", values: entries{"reason": "Disk ordered"}, then: "Acknowledged by ana"},
		{
			route: "/findings", page: at(attention), form: "[id^=silence-]", sends: "what=silence", then: "1 finding silenced",
			values: entries{"reason": "Disk ordered", "until": day.Format(time.DateOnly)}, wrong: entries{"until": "2020-01-01"},
		},
		{route: "/findings/{mark}/end", then: "no space", page: func() string {
			s.Open("/#silenced")
			s.says("until " + day.AddDate(0, 0, 1).Format("2 Jan ")) // a silence ends at the reader's midnight
			s.holds("midnight", `new Date(document.querySelector("#silenced time").dateTime).getHours() === 0`)
			return "/#silenced"
		}},
		{route: "/jobs/holds/{hold}/release", page: after(func() { s.addHolds("") }, "/#holds"), then: "Fleet"},
		{route: "/jobs/{project}/{job}/remediation/resume", page: change("/jobs/infra/watched", stop), values: entries{"reason": "Fixed"}, then: "watched"},
		{
			route: "/jobs/{project}/{job}/convergence/resume", values: entries{"reason": "Fixed"}, then: "converging",
			page: change("/jobs/infra/converging", func(tx *store.Tx) error {
				return tx.SaveConvergence(s.t.Context(), model.Convergence{Project: "infra", Job: "converging", State: model.ConvergenceStopped, Why: "Too many."})
			}),
		},
		{
			route: "/jobs/{project}/{job}/release/confirm", values: entries{"reason": "Checked"}, then: "site",
			page: change("/jobs/infra/site", func(tx *store.Tx) error { return tx.NoteRestore(s.t.Context(), time.Now()) }),
		},
	}
}

// addHaltedRollout stores a rollout and returns its page.
func (s *formSite) addHaltedRollout() string {
	s.t.Helper()
	db, err := store.Open(s.t.Context(), filepath.Join(filepath.Dir(s.Records), "volant.db"))
	if err != nil {
		s.t.Fatal(err)
	}
	p := sample.Rollout("infra", "launch", 2, 1, 1)
	err = sample.AddPipeline(s.t.Context(), db, p, model.RunSpec{Requester: model.Requester{Kind: model.ByUser, Name: "ben"}})
	if err = errors.Join(err, db.Close()); err != nil {
		s.t.Fatal(err)
	}
	return fmt.Sprint("/pipelines/", p.ID)
}

// TestHostsStayLiveAndSelected ticks hosts on two pages while the list changes.
func TestHostsStayLiveAndSelected(t *testing.T) {
	s := newFormSite(t)
	s.gateway.live.Store(true)
	s.Login()
	hosts := sample.Names("web", 120)
	s.addRevisions("site", hosts[:110], hosts[110:])
	s.addRun("site", hosts, nil)
	s.reloadUntil("/hosts", "1 to 100 of 120")
	selection := formCase{route: "/jobs", values: entries{"job": "infra/site", "host": hosts[1]}}
	s.leave(`(select => { select.selectedIndex = 1; select.form.requestSubmit() })(document.querySelector("select[name=revision]"))`)
	s.says("1 to 10 of 10")
	s.fill(selection, entries{"job": "infra/site"})
	s.follow("Run on all 10 matching", "10 selected hosts")

	s.Open("/hosts")
	s.fill(selection, selection.values)
	s.addRun("site", []string{"db1"}, nil)
	s.says("Run on all 121")
	s.shows("#hosts tbody tr:first-child .name", "db1")
	s.shows("#hosts tr:has(:checked) .name", hosts[1])

	s.follow("Next", "1 selected, 1 of them not on this page")
	s.do(chromedp.Click("input[value=" + hosts[119] + "]"))
	s.follow("Run on selected hosts", "2 selected hosts")
	s.follow("Preview", "site")
	s.leave("history.back()")
	s.says("2 selected hosts")
	s.leave("history.back()")
	s.says("2 selected, 1 of them not on this page")
	s.click("Clear selection")
	s.holds("no selection", `document.getElementById("selected").hidden && !document.querySelector("#hosts :checked")`)
	s.expectNoProblems()
}
