package truth

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
)

// scenario is all that a seed decides.
type scenario struct {
	*rand.Rand
	prefix string // of the names of its services, users, packages and files
	apps   []*app
	run    *batch
	events []event
	// migratedSince are the services whose data got a new format after the run.
	migratedSince []*app

	lockout bool
	kill    string // the step of the undo at which the agent is killed, if any
}

// event is something that happens between the run and its undo. One of its fields is set.
type event struct {
	tasks, script []string
	writer        *app
}

// The steps of an undo. The first two occur only if it breaks a service.
var killSteps = []string{"put-back", "restart after put-back", "begin", "restore", "restart", "check", "commit"}

func newScenario(seed uint64) *scenario {
	s := &scenario{Rand: rand.New(rand.NewPCG(seed, 0)), prefix: fmt.Sprintf("shop%dx", seed)} //nolint:gosec // repeatable
	s.run = &batch{Rand: s.Rand, commands: pick(s.Rand, 0, 0, 25, 50)}
	for i := range pick(s.Rand, 1, 1, 2) {
		s.addApp(20000 + int(seed%5000)*2 + i)
	}

	switch seed % 5 {
	case 2:
		s.lockout, s.run.armed = true, true
	case 3:
		s.kill = killSteps[seed/5%uint64(len(killSteps))]
		s.planKill()
		return s
	}

	for range 1 + s.IntN(3) {
		pick(s.Rand, steps...)(s.run, pick(s.Rand, s.apps...))
	}
	if s.run.chance(8) {
		s.run.breakService(s.apps[0])
	}
	for _, a := range s.apps {
		if a.mustRestart || a.broken || s.run.chance(85) {
			s.run.load(a)
		}
	}

	for range s.IntN(4) {
		s.addEvent(pick(s.Rand, s.apps...))
	}
	return s
}

func (s *scenario) addApp(port int) {
	name := s.prefix + string(rune('a'+len(s.apps)))
	a := &app{name: name, version: 1, user: name, data: "/var/lib/" + name, key: "/opt/" + name + "-keys/key", done: map[string]bool{}}
	a.address = pick(s.Rand, strconv.Itoa(port), strconv.Itoa(port), name)
	a.layout = pick(s.Rand, inPlace, inPackage, inCheckout, inReleases, inReleases)

	// The first trait is the way in which it fails.
	a.traits = []string{pick(s.Rand, "prompt", "quiet", "late", "late quiet", "precheck", "respawns")}
	for _, trait := range []string{"strict-schema", "strict-format", "holds-rows", "reloads"} {
		if s.run.chance(50) {
			a.traits = append(a.traits, trait)
		}
	}
	s.apps = append(s.apps, a)
}

// planKill makes a run whose undo reaches the step of the kill. It is either undone completely, or
// put back because a command has upgraded the program.
func (s *scenario) planKill() {
	a := s.apps[0]
	s.run.commands = 0
	a.layout = pick(s.Rand, inPlace, inReleases)
	a.traits = slices.DeleteFunc(a.traits, func(trait string) bool { return trait == "strict-format" })
	breaks := slices.Index(killSteps, s.kill) < 2 || (s.kill != "commit" && s.run.chance(40))

	for range s.IntN(3) {
		pick(s.Rand, (*batch).addFiles, (*batch).rotateKey, (*batch).configure)(s.run, pick(s.Rand, s.apps...))
	}
	if s.kill == "commit" {
		s.run.addPlugin(a)
	}

	a.version++
	if breaks {
		a.traits = append(a.traits, "strict-schema")
		a.layout = inPlace
		s.run.command("install " + a.staged(a.version) + " " + a.program())
		s.run.count("upgrade: in place by command")
	} else {
		s.run.count("upgrade: " + s.run.installVersion(a))
	}
	s.run.set(a, "schema", a.version)
	a.changed(false)

	for _, a := range s.apps {
		s.run.load(a)
	}
	s.events = []event{{writer: a}}
}

func (s *scenario) addEvent(a *app) {
	// Other runs would wait for an armed host.
	kinds := []string{"write", "write", "write", "edit", "step by hand", "restart by hand"}
	if !s.lockout {
		kinds = append(kinds, "later run", "later run", "converged run")
	}
	kind := pick(s.Rand, kinds...)
	if a.broken {
		kind = "edit"
	}

	b := &batch{Rand: s.Rand, commands: s.run.commands}
	var e event
	switch kind {
	case "write":
		e.writer = a
	case "edit":
		e.script = []string{pick(s.Rand, "echo 'workers = 4' >>"+a.config(), "echo edited >>/etc/"+a.name+"/edits")}
	case "restart by hand":
		a.changed(false)
		b.load(a)
		e.script = b.script
	case "step by hand":
		pick(s.Rand, steps...)(b, a)
		b.load(a)
		e.script = b.script
	case "later run":
		pick(s.Rand, steps...)(b, a)
		b.load(a)
		e.tasks = b.tasks
	case "converged run":
		s.converge(b)
		e.tasks = b.tasks
	}

	if e.writer != nil || len(e.tasks)+len(e.script) > 0 {
		s.events = append(s.events, e)
		s.migratedSince = append(s.migratedSince, b.migrated...)
		s.run.count("afterward: " + kind)
	}
}

// plain reports whether the run changes only files, links, units, accounts and new packages, and
// nothing happens before its undo.
func (s *scenario) plain() bool {
	undisturbed := !s.lockout && s.kill == "" && len(s.events) == 0
	return undisturbed && len(s.run.commandLines) == 0 && !slices.Contains(s.run.kinds, "upgrade: package")
}

// accepted reports whether a service is in the one accepted case of the manual that a seed can
// have: with a dead controller, a revert takes its release back under a migrated schema.
func (s *scenario) accepted(a *app) bool {
	migrated := slices.Contains(s.run.migratedByCommand, a) || slices.Contains(s.migratedSince, a)
	return s.lockout && slices.Contains(s.run.upgraded, a) && migrated
}

// converge asks for what the run has brought about. A service may come to depend on it.
func (s *scenario) converge(b *batch) {
	b.tasks = slices.Clone(s.run.repeatable)
	for _, a := range s.apps {
		b.directory(a.data, a.user)
		if a.broken {
			continue
		}
		if a.done["plugin"] {
			b.set(a, "plugin", a.plugin())
			a.changed(true)
			b.load(a)
		}
		b.tasks = append(b.tasks, "service: {name: "+a.name+", state: started}")
	}
}

// trap returns the events on the host after which the undo is at the step of the kill.
func (s *scenario) trap() [][3]string {
	a := s.apps[0]
	journal := [3]string{"replaced", "/var/lib/volant-agent/undo", ".journal"}
	config := [3]string{"replaced", "/etc/" + a.name, "app.conf"}
	start := [3]string{"written", "/run/truth", "start"}
	poll := [3]string{"opened", "/usr/bin", "systemctl"}
	removal := [3]string{"deleted", "/usr/share/" + a.plugin(), "plugin"}
	return map[string][][3]string{
		"begin":                  {journal},
		"restore":                {config},
		"restart":                {config, start},
		"check":                  {config, start, poll, poll, poll, poll},
		"put-back":               {config, config},
		"restart after put-back": {config, config, start},
		"commit":                 {removal},
	}[s.kill]
}
