package sequences_test

import (
	"cmp"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"volant/internal/testkit/testwait"
)

// step does one random thing. Each step updates the model before it acts on the server.
func (s *sequence) step(r *rand.Rand) {
	steps := []struct {
		weight int
		do     func(*rand.Rand)
	}{
		{18, s.request},
		{3, s.rerun},
		{12, s.approve},
		{3, s.reject},
		{4, s.cancel},
		{7, s.edit},
		{5, s.changeRole},
		{5, s.togglePause},
		{4, s.toggleHold},
		{6, s.advanceClock},
		{3, s.restart},
		{30, s.interfere},
	}
	n := r.IntN(100)
	for _, step := range steps {
		if n -= step.weight; n < 0 {
			step.do(r)
			return
		}
	}
}

// interfere queues a request during a pause, changes one thing that it depends on, and resumes.
// Single random steps would rarely get there.
func (s *sequence) interfere(r *rand.Rand) {
	q := s.newRequest(r.IntN(len(jobNames)), pick(r, users...))
	if s.refusal(q) != "" {
		s.advanceClock(r)
		return
	}
	if s.pause == 0 {
		s.togglePause(r)
	}
	s.submit(q, "/api/v2/jobs/infra/"+jobNames[q.job]+"/launch", q.options)
	s.settle()
	for _, user := range users {
		if q.state == awaitingApproval && s.mayApprove(user, q) {
			s.approveAs(user, q)
			s.settle()
		}
	}
	c := s.current()
	j := &c.jobs[q.job]
	changes := []func(){
		func() { s.demote(cmp.Or(q.approver, q.requester)) },
		func() { s.demote(q.requester) },
		func() { j.approve = !j.approve; s.release(r, c) },
		func() { c.playbook++; s.release(r, c) },
		func() { j.command = randomJob(r).command; s.release(r, c) },
	}
	if j.window != (window{}) {
		changes = append(changes, func() {
			j.window = window{}
			for s.release(r, c); !s.outsideWindow(q) && s.changesHosts(q); s.advanceClock(r) {
				s.settle()
			}
		})
	}
	pick(r, changes...)()
	s.settle()
	s.togglePause(r)
	s.settle()
	for _, user := range []string{q.requester, q.approver} {
		if s.roles[user] == viewer {
			s.setRole(user, pick(r, operator, admin))
		}
	}
}

func pick[T any](r *rand.Rand, choices ...T) T { return choices[r.IntN(len(choices))] }

func oneIn(r *rand.Rand, n int) bool { return r.IntN(n) == 0 }

// pickRequest returns nil if no request matches.
func (s *sequence) pickRequest(r *rand.Rand, matches func(*request) bool) *request {
	list := slices.DeleteFunc(slices.Clone(s.requests), func(q *request) bool { return !matches(q) })
	if len(list) == 0 {
		return nil
	}
	return pick(r, list...)
}

func (s *sequence) request(r *rand.Rand) {
	q := s.newRequest(r.IntN(len(jobNames)), pick(r, users...))
	if !oneIn(r, 4) {
		q.options = options{Limit: pick(r, "", "", "h1", "h1,h3"), Check: oneIn(r, 5), Anyway: oneIn(r, 10) || s.roles[q.requester] == admin && oneIn(r, 2)}
		q.options.Hosts = pick(r, nil, nil, nil, nil, nil, []string{"h1", "h2"}, []string{"h1"}, []string{})
	}
	if oneIn(r, 2) {
		q.options.Answers = map[string]string{"note": fmt.Sprint("n", r.IntN(1000))}
	}
	if q.options.Anyway {
		q.options.Reason = "an incident"
	}
	s.submit(q, "/api/v2/jobs/infra/"+jobNames[q.job]+"/launch", q.options)
}

// rerun requests the hosts and prompt values of an earlier run, with the project as it is now.
func (s *sequence) rerun(r *rand.Rand) {
	before := s.pickRequest(r, func(q *request) bool { return q.state == finished })
	if before == nil {
		return
	}
	q := s.newRequest(before.job, pick(r, users...))
	q.options = options{Limit: before.options.Limit, Hosts: before.options.Hosts, Answers: before.options.Answers, Check: oneIn(r, 4)}
	s.note("rerun of request %d", before.id)
	s.submit(q, "/api/v2/runs/"+before.run+"/rerun", map[string]bool{"check": q.options.Check})
}

func (s *sequence) newRequest(job int, requester string) *request {
	return &request{job: job, requester: requester, version: s.version(), pause: s.pause, made: s.now, state: queued}
}

func (s *sequence) submit(q *request, path string, body any) {
	text, err := json.Marshal(body)
	s.must(err)
	s.note("%s requests %s %s", q.requester, jobNames[q.job], text)
	accepted, response := s.send(q.requester, http.MethodPost, path, http.Header{"Content-Type": {"application/json"}}, string(text))
	if refusal := s.refusal(q); accepted && refusal != "" {
		s.t.Fatalf("expected the server to refuse the request, because %s", refusal)
	} else if !accepted && refusal == "" {
		s.t.Fatalf("expected the server to accept the request, got %s", response)
	}
	if accepted {
		var created struct{ ID int64 }
		s.must(json.Unmarshal([]byte(response), &created))
		q.id = created.ID
		s.requests = append(s.requests, q)
	}
}

func (s *sequence) approve(r *rand.Rand) {
	q := s.pickRequest(r, func(q *request) bool { return q.state == awaitingApproval })
	if q == nil {
		s.request(r)
		return
	}
	s.approveAs(pick(r, users...), q)
}

func (s *sequence) approveAs(user string, q *request) {
	if s.decide(q, user, "approve", s.loadApprovalForm(q), s.mayApprove(user, q)) {
		q.approver = user
	}
}

func (s *sequence) reject(r *rand.Rand) {
	if q := s.pickRequest(r, func(q *request) bool { return q.state == awaitingApproval }); q != nil {
		user := pick(r, users...)
		q.canceled = s.decide(q, user, "reject", url.Values{"reason": {"not today"}}, s.mayApprove(user, q))
	}
}

func (s *sequence) cancel(r *rand.Rand) {
	if q := s.pickRequest(r, (*request).open); q != nil {
		user := pick(r, users...)
		q.canceled = s.decide(q, user, "cancel", nil, s.mayRun(user))
	}
}

// decide acts on a request, and reports whether the server accepted that.
func (s *sequence) decide(q *request, user, action string, form url.Values, allowed bool) bool {
	s.note("%s: %s request %d", user, action, q.id)
	accepted, response := s.postForm(user, fmt.Sprintf("/requests/%d/%s", q.id, action), form)
	if accepted && !allowed {
		s.t.Fatalf("expected the server to refuse to %s %s", action, s.describe(q))
	}
	if !accepted && allowed && !q.mayFail {
		s.t.Fatalf("expected the server to %s %s:\n%s", action, s.describe(q), response)
	}
	return accepted
}

func randomJob(r *rand.Rand) job {
	return job{
		command: command{r.IntN(1000), pick(r, "", "h1,h2"), pick(r, "web", "db")}, check: oneIn(r, 10), approve: oneIn(r, 2),
		window: pick(r, window{}, window{}, window{0, 12}, window{6, 18}),
	}
}

// edit changes the playbook or a job.
func (s *sequence) edit(r *rand.Rand) {
	c := s.current()
	if i := r.IntN(len(jobNames) + 1); i == len(jobNames) {
		c.playbook++
	} else {
		j, other := &c.jobs[i], randomJob(r)
		pick(r,
			func() { j.approve = !j.approve }, func() { j.check = !j.check }, func() { j.check = false },
			func() { j.window = other.window }, func() { j.command = other.command }, func() { *j = other },
		)()
	}
	s.release(r, c)
}

// release makes a new version of the project, sometimes while the server is down. In git that is a push.
func (s *sequence) release(r *rand.Rand, c content) {
	s.versions = append(s.versions, c)
	down := oneIn(r, 6)
	s.note("version %d, with the server down: %t: %+v", s.version(), down, c)
	if down {
		s.stop()
	}
	s.publish()
	if down {
		s.start()
	}
	if s.git {
		s.deliverPush(!down)
	}
}

// deliverPush expects the last commit to give each job exactly one request.
func (s *sequence) deliverPush(webhook bool) {
	if webhook {
		if accepted, response := s.send(owner, http.MethodPost, "/hooks/infra", http.Header{"X-Gitlab-Token": {webhookSecret}}, "{}"); !accepted {
			s.t.Fatalf("expected the server to accept the webhook: %s", response)
		}
	}
	s.awaitVersion()
	var requested []int
	for _, q := range s.adopt(push) {
		requested = append(requested, q.job)
	}
	slices.Sort(requested)
	if !slices.Equal(requested, []int{0, 1}) {
		s.t.Fatalf("expected the push to request each job once, got the jobs %v", requested)
	}
}

// awaitVersion waits until the server has done all that follows from the last commit.
func (s *sequence) awaitVersion() {
	testwait.Until(s.t, "the server to fetch the commit", func() bool {
		return strings.Contains(s.get("/api/v2/jobs"), fmt.Sprintf(`"version %d"`, s.version()))
	})
	s.administer(owner, "/jobs/infra", nil) // a sync waits for the one in progress
}

// adopt adds the new requests of a push or a schedule to the model.
func (s *sequence) adopt(requester string) (created []*request) {
	for _, r := range s.rows(s.lastID() + 1) {
		if r.requester == requester {
			q := s.newRequest(slices.Index(jobNames[:], r.job), requester)
			q.id = r.id
			created = append(created, q)
		}
	}
	s.requests = append(s.requests, created...)
	return created
}

func (s *sequence) changeRole(r *rand.Rand) {
	user, role := pick(r, users...), pick(r, viewer, operator, operator, admin)
	if i := slices.IndexFunc(users, func(u string) bool { return s.roles[u] == viewer }); i >= 0 && oneIn(r, 2) {
		user = users[i] // viewers can do little, so they do not stay long
	}
	s.setRole(user, role)
}

func (s *sequence) demote(user string) { s.setRole(user, viewer) }

func (s *sequence) setRole(user, role string) {
	s.note("%s becomes %s", user, role)
	s.roles[user] = role
	s.administer(owner, "/access/people/"+user+"/role", url.Values{"role": {role}})
}

func (s *sequence) togglePause(*rand.Rand) {
	if s.pause != 0 {
		s.note("resume")
		s.pause = 0
	} else {
		s.note("pause")
		s.pause = len(s.history)
	}
	s.postPause()
}

func (s *sequence) postPause() {
	form := url.Values{"hold": {""}}
	if s.pause != 0 {
		form = url.Values{"hold": {"1"}, "reason": {"maintenance"}}
	}
	s.administer(owner, "/pause", form)
}

func (s *sequence) toggleHold(r *rand.Rand) {
	job := r.IntN(len(jobNames))
	s.note("runs of %s are held: %t", jobNames[job], !s.held[job])
	s.hold(job, !s.held[job])
}

// advanceClock adds six hours, which opens or closes a window. The schedule fires every second
// time. The server is down for those, because its timers run on real time.
func (s *sequence) advanceClock(*rand.Rand) {
	now := s.now.Add(6 * time.Hour)
	s.note("the time is %s", now.Format("15:04"))
	if now.Hour()%12 != 0 {
		s.setClock(now)
		return
	}
	s.stop()
	s.setClock(now)
	s.start()
	s.firings++
	testwait.Until(s.t, "the schedule to fire", func() bool { return s.count("SELECT count(*) FROM firings WHERE planned = $1", now.UnixMilli()) > 0 })
	overlaps := slices.ContainsFunc(s.requests, func(q *request) bool {
		return q.job == scheduledJob && (q.state == running || q.pending() && (q.requester == schedule || s.obstacle(q) == ""))
	})
	created := s.adopt(schedule)
	explained := s.count("SELECT count(*) FROM firings WHERE planned = $1 AND why <> ''", now.UnixMilli()) == 1
	switch {
	case len(created) > 1 || s.count("SELECT count(*) FROM firings") != s.firings:
		s.t.Fatalf("expected the schedule to fire once, got %d requests", len(created))
	case len(created) == 0 && (!explained || !overlaps && !s.outsideWindow(s.newRequest(scheduledJob, schedule))):
		s.t.Fatal("expected the schedule to request a run, but the firing was lost")
	}
}

// restart also changes the group of approvers, which the server reads when it starts.
func (s *sequence) restart(r *rand.Rand) {
	s.leads = pick(r, []string{owner, "ben", "cy"}, []string{owner, "ben", "cy"}, []string{owner, "cy", "dan"})
	s.note("restart with the leads %s", s.leads)
	s.stop()
	s.start()
}
