package truth

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/work/requests"
	"volant/e2e/simulation"
)

var (
	firstSeed = flag.Uint64("truth.seed", 10, "the seed of the first history")
	histories = flag.Uint64("truth.runs", 2, "the number of histories")
	rounds    = flag.Int("truth.rounds", 6, "how often a history settles")

	showHistory = flag.Bool("truth.show", false, "print each history, with all statuses")
)

// enoughHistories is the number from which a test must reach all situations.
const enoughHistories = 100

// situations must each occur in some history, like each of the actions.
var situations = []string{
	"outdated host", "required progress", "listed in time", "failed gate", "crash during a run", "departure during a run", "departure during a rollout",
	"rollout that is succeeded", "rollout that is halted", "rollout that is undone", "rollout that is rolled_back", "leave",
	"migration", "drained host", "file that another job has overwritten", "limited run on a new host", "host that stays down",
	"alarm that a check has ended", "alarm that a run has ended",
}

func TestRandomHistories(t *testing.T) {
	simulation.Prepare(t)
	seeds := simulation.Seeds{First: *firstSeed, Count: *histories, Command: "make check NAME=fleet-truth"}
	if *histories >= enoughHistories {
		seeds.Required = slices.Clone(situations)
		for _, a := range actions {
			seeds.Required = append(seeds.Required, a.name)
		}
	}
	var sum totals
	simulation.RunSeeds(t, seeds, func(t *testing.T, seed uint64) map[string]bool { return runHistory(t, seed, &sum) })
	t.Logf("%d histories: %d false In sync in %d judgments, and %d lasting false alarms in %d judgments",
		*histories, sum.falseInSync.Load(), sum.inSync.Load(), sum.falseAlarms.Load(), sum.alarms.Load())
}

// totals has the scores of all histories. An error counts once for each history, job and host.
type totals struct{ inSync, falseInSync, alarms, falseAlarms atomic.Int64 }

func (sum *totals) add(s *score) {
	sum.inSync.Add(int64(s.inSync.judged))
	sum.falseInSync.Add(int64(len(s.inSync.wrong)))
	sum.alarms.Add(int64(s.alarms.judged))
	sum.falseAlarms.Add(int64(len(s.alarms.wrong)))
}

// history is a world with random actions. The host lb1 and at least two web hosts stay.
type history struct {
	*world
	random *rand.Rand
	dead   string // a host that is down until the user clears the obstacles, or ""
}

func (h history) chance(percent int) bool { return h.random.IntN(100) < percent }

func pick[T any](h history, list ...T) T { return list[h.random.IntN(len(list))] }

func (h history) pickRules() rules {
	r := pick(h, rules{enrolled: true}, rules{dynamic: true}, rules{enrolled: true, dynamic: true}, rules{static: true})
	// A static inventory changes only with a release, which leaves lb nothing to follow.
	r.follow = map[string]bool{base: h.chance(60), web: h.chance(60), lb: h.chance(70) && !r.static}
	r.onFailure = pick(h, "", "halt", "halt", "undo", "rollback")
	r.watch = h.chance(40)
	r.reloads, r.links, r.delegates = h.chance(50), h.chance(50), h.chance(50)
	r.sharedFile, r.commands = h.chance(50), h.chance(50)
	r.migration = pick(h, "", "", repeatMigration, skipMigration)
	return r
}

func runHistory(t *testing.T, seed uint64, sum *totals) map[string]bool {
	h := history{random: rand.New(rand.NewPCG(seed, 0))}
	h.world = newWorld(t, h.pickRules(), seed)
	h.counts = true
	defer h.close()
	defer sum.add(&h.score)

	h.addHost(balancer, lb)
	for range 3 {
		h.addHost(fmt.Sprint("host", h.next()), web)
	}
	h.releaseAll()
	if h.chance(25) {
		h.dead = pick(h, h.inventory.members(web)...)
		h.setOnline(h.dead, false)
		h.saw("host that stays down", true)
	}
	for range *rounds {
		if h.backup == nil && h.chance(15) {
			h.backUp()
		}
		for range 1 + h.random.IntN(4) {
			h.step()
			h.wait(pick(h, 100*time.Millisecond, 2*time.Second, 5*time.Second, 12*time.Second, 30*time.Second))
		}
		h.settle()
		h.requireTruth(base, web, lb)
		h.requireSameAfterRebuild()
		if h.chance(20) {
			h.clearAlarms()
		}
	}
	h.end()
	h.clearAlarms()

	if h.clearObstacles() {
		h.end()
		h.clearAlarms()
	}
	return h.seen
}

// action is something that the user, a host or the server does. do reports whether it was possible.
type action struct {
	name   string
	weight int
	do     func(history) bool
}

var actions = []action{
	{"arrival", 14, history.arrival},
	{"departure", 10, history.departure},
	{"outage", 6, history.outage},
	{"return", 12, history.comeback},
	{"rebuild", 5, history.rebuilding},
	{"group change", 5, history.groupChange},
	{"variable change", 6, history.variableChange},
	{"manual edit", 4, history.editing},
	{"rotation", 7, func(h history) bool { h.rotate(); return true }},
	{"release", 18, history.release},
	{"rerun", 5, history.rerun},
	{"check", 3, history.checkJob},
	{"undo", 8, history.undoing},
	{"decision about a rollout", 15, history.decide},
	{"crash", 4, func(h history) bool { h.crash(pick(h, time.Second, 10*time.Second, time.Minute)); return true }},
	{"killed run", 6, history.killRun},
	{"rollback", 8, history.rollingBack},
	{"restore", 6, history.restoring},
	{"confirmation", 25, history.confirming},
}

// step does one possible action.
func (h history) step() {
	total := 0
	for _, a := range actions {
		total += a.weight
	}
	h.observe()
	for {
		n := h.random.IntN(total)
		a := actions[slices.IndexFunc(actions, func(a action) bool { n -= a.weight; return n < 0 })]
		if a.do(h) {
			h.saw(a.name, true)
			return
		}
	}
}

func (h history) addHost(host, group string) {
	if h.rules.enrolled && h.chance(50) {
		h.enroll(host, group)
	} else {
		h.add(host, group)
	}
}

// onHost calls do with a random host that meets a condition, if there is one. It leaves out
// lb1 and the dead host.
func (h history) onHost(possible func(string) bool, do func(string)) bool {
	hosts := filter(h.inventory.members("all"), func(host string) bool {
		return host != balancer && host != h.dead && h.machines[host] != nil && possible(host)
	})
	if len(hosts) > 0 {
		do(pick(h, hosts...))
	}
	return len(hosts) > 0
}

// spare reports whether two other web hosts are online.
func (h history) spare(host string) bool {
	return len(filter(except(h.inventory.members(web), []string{host}), h.reachable)) >= 2
}

func (h history) arrival() bool {
	if len(h.inventory) >= 8 {
		return false
	}
	host := fmt.Sprint("host", h.next())
	h.addHost(host, pick(h, web, web, web, db))
	if h.rules.static {
		h.introduce(host)
	}
	return true
}

// introduce runs some jobs for a new host of a static inventory, on it or on all hosts.
func (h history) introduce(host string) {
	limited := h.chance(50)
	for _, job := range jobs {
		selected := pattern(job) == "all" || pattern(job) == h.inventory[host].group
		switch {
		case !h.repeatable(job) || h.chance(25):
		case !limited:
			h.run(job)
		case selected:
			h.runOn(job, host)
			h.saw("limited run on a new host", true)
		}
	}
}

// editing edits a file, which the user usually finds with a check.
func (h history) editing() bool {
	job := pick(h, base, web, tools)
	name := map[string]string{base: role, web: port, tools: zone}[job]
	hasFile := func(host string) bool { return h.machines[host].files[job][name] != "" }
	return h.onHost(hasFile, func(host string) {
		h.edit(host, job, name)
		h.machines[host].unseen[job] = true
		if h.chance(70) {
			h.check(job)
		}
	})
}

func (h history) departure() bool {
	return !h.rules.static && h.onHost(h.spare, func(host string) {
		h.saw("departure during a run", slices.ContainsFunc(h.alive(), func(p *process) bool { return slices.Contains(p.hosts, host) }))
		h.saw("departure during a rollout", h.last(web).open && h.rules.onFailure != "")
		if h.inventory[host].enrolled() && h.reachable(host) && h.chance(60) {
			h.leave(host)
			h.saw("leave", true)
		} else {
			h.depart(host)
		}
	})
}

func (h history) outage() bool {
	return h.onHost(func(host string) bool { return h.reachable(host) && h.spare(host) }, func(host string) { h.setOnline(host, false) })
}

func (h history) comeback() bool {
	return h.onHost(func(host string) bool { return !h.reachable(host) }, func(host string) { h.setOnline(host, true) })
}

func (h history) rebuilding() bool { return h.onHost(h.spare, h.rebuild) }

func (h history) groupChange() bool {
	return !h.rules.static && h.onHost(h.spare, func(host string) {
		h.move(host, except([]string{web, db}, []string{h.inventory[host].group})[0])
	})
}

func (h history) variableChange() bool {
	return !h.rules.static && h.onHost(func(string) bool { return true }, func(host string) { h.setVariable(host, pick(h, zone, port, "unused")) })
}

// busy reports whether the user still waits for a request of a job.
func (h history) busy(job string) bool {
	return slices.ContainsFunc(h.openRequests(), func(q *model.Request) bool { return q.Job == job && q.Requester.Kind == model.ByUser })
}

func (h history) release() bool {
	job, quality := pick(h, web, web, web, web, base, lb, tools), good
	if h.busy(job) {
		return false
	}
	if job == web && h.rules.onFailure != "" {
		quality = pick(h, good, good, good, bad, bad, broken)
	}
	h.push(job, quality)
	return true
}

// rerun runs a job again whose newest version is released, as after a rotation.
func (h history) rerun() bool {
	job := pick(h, jobs...)
	if !h.repeatable(job) {
		return false
	}
	h.run(job)
	return true
}

// repeatable reports whether the newest version of a job is released, and nothing waits.
func (h history) repeatable(job string) bool {
	last := h.last(job)
	return !h.busy(job) && last.releases() && last.version == h.head[job]
}

func (h history) checkJob() bool {
	h.check(pick(h, jobs...))
	return true
}

// undoing undoes a release that has brought a new version, and is all that hosts have it from.
func (h history) undoing() bool {
	job := pick(h, web, web, base)
	list := h.attempts[job]
	if len(list) < 2 || h.busy(job) || !h.last(job).releases() || h.last(job).extended {
		return false
	}
	if slices.ContainsFunc(list[:len(list)-1], func(a *attempt) bool { return a.version == h.last(job).version }) {
		return false
	}
	return h.undoLast(job)
}

// decide acts on a rollout that waits for a person.
func (h history) decide() bool {
	a := h.last(web)
	if !stopped(h.request(a.request)) {
		return false
	}
	action := pick(h, model.PipelineResume, model.PipelineCancel, model.PipelineUndo)
	if action == model.PipelineUndo && !a.undone {
		h.undoLast(web)
	} else {
		h.act(a, action)
	}
	return true
}

func (h history) killRun() bool {
	alive := h.alive()
	if len(alive) == 0 {
		return false
	}
	h.kill(slices.MinFunc(alive, func(a, b *process) int { return int(a.request - b.request) }))
	h.interrupt()
	return true
}

func (h history) restoring() bool {
	if h.backup == nil {
		return false
	}
	h.restore()
	return true
}

func (h history) rollingBack() bool {
	job := pick(h, web, web, web, base, tools)
	skips := job == tools && h.chance(70) // a job with converge always does
	return !h.busy(job) && h.rollBackWith(job, requests.RollbackOptions{SkipUnreachable: skips})
}

func (h history) confirming() bool {
	waiting := filter(jobs, func(job string) bool { return h.unconfirmed[job] })
	if len(waiting) > 0 {
		h.confirm(pick(h, waiting...))
	}
	return len(waiting) > 0
}

// clearObstacles does what a user does to get all hosts in sync, and reports whether that was
// needed.
func (h history) clearObstacles() (needed bool) {
	for _, host := range h.inventory.members("all") {
		if h.machines[host] == nil { // a restore has brought back its enrollment
			h.depart(host)
			needed = true
		} else if !h.reachable(host) {
			h.setOnline(host, true)
			needed = true
		}
	}
	if a := h.last(web); a.open {
		h.act(a, model.PipelineCancel)
		h.settle()
	}
	for _, job := range []string{base, web, lb} {
		if h.unconfirmed[job] {
			h.confirm(job)
			needed = true
		}
		if !h.untroubled(job) {
			h.push(job, good)
			h.settle()
			needed = true
		}
	}
	return needed
}
