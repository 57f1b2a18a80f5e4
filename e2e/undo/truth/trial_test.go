package truth

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"volant/controller/report/record"
	"volant/e2e/harness"
	"volant/internal/testkit/testwait"
)

// trial is one seed on one host.
type trial struct {
	*host
	*scenario
	transcript strings.Builder
	outcomes   []string // for the counts
	runs       int
	harmed     bool // by the undo that is being judged

	// The host before the run, after it, and before the undo.
	original, applied, before state
}

// state is what the files and the services of a seed say.
type state struct {
	files   snapshot
	answers map[*app]answer
	stamps  string // changes if a file is written or a service is started
}

// report is the result of an undo or a revert.
type report struct {
	kind                       string // one of the constants below
	text                       string // of all attempts
	undone, putBack, leftAlone bool
	down                       []string // the services that a revert reports as down
	// overridden are the causes that the refusal before an override has named.
	overridden []string
}

// The kinds of reports, which are counted apart.
const (
	kindUndo     = "undo"
	kindOverride = "override"
	kindRevert   = "revert"
)

// The causes for which a host is left alone, as the manual words them.
const (
	changedSince = "changed since"
	irreversible = "cannot be reversed"
	dependency   = "depends on"
	newerData    = "newer data"
	credential   = "revoked credential"
)

const (
	lockoutFile = "/etc/ssh/sshd_config.d/users.conf"
	// guardEnds waits until the host is no longer armed.
	guardEnds = "while ls /usr/local/sbin/volant-agent-lockout-* >/dev/null 2>&1; do sleep 0.2; done"
	// expireTimer asks for the shortest time before each stage, as a controller could. A short
	// timer from the beginning would make the result depend on the machine's load.
	expireTimer = `for p in /usr/local/sbin/volant-agent-lockout-*; do
		test ! -e $p || echo '{"op": "renew", "guard": "'${p##*-}'", "within": 1, "wait": 1}' | $p lockout serve
	done`
)

var (
	reverseCommand  = regexp.MustCompile(`To reverse [^:]*: volant (undo .*)`)
	overrideCommand = regexp.MustCompile(`volant (undo .*--override.*)`)
	downServices    = regexp.MustCompile(`Services that are down: (.*?)\.( |$)`)
)

func (r *trial) note(format string, args ...any) { fmt.Fprintf(&r.transcript, format+"\n", args...) }

func (r *trial) volant(args ...string) (string, int) {
	r.T.Helper()
	out, code := r.Run(3*time.Minute, "volant", args...)
	if args[0] != "playbook" || code != 0 {
		r.note("$ volant %s\n%s(exit code %d)", strings.Join(args, " "), out, code)
	}
	return out, code
}

func (r *trial) observe() state {
	r.T.Helper()
	s := state{answers: map[*app]answer{}}
	for _, a := range r.apps {
		s.answers[a] = r.ask(a, "")
	}
	s.files = r.snapshot(r.prefix)
	s.stamps = r.shell("find " + strings.Join(trees(r.prefix), " ") + ` -name .git -prune -o -printf '%p %i %C@\n' 2>/dev/null | sort
for unit in /etc/systemd/system/` + r.prefix + "*; do systemctl show -P InvocationID ${unit##*/}; done")
	return s
}

func (r *trial) try() {
	defer r.cleanUp()
	for _, a := range r.apps {
		r.note("%s: %s, listens on %s, %q", a.name, a.layout, a.address, a.traits)
		r.shell(a.install())
		for v := 2; v <= a.version; v++ {
			r.File(fmt.Sprint(a.name, "-", v), a.source(v))
		}
	}
	r.original = r.observe()

	var run string
	if r.lockout {
		r.lockOut()
	} else {
		run = r.apply(r.run.tasks)
	}
	r.applied = r.observe()

	for i, e := range r.events {
		r.happen(e, fmt.Sprint("row", i))
	}
	r.before = r.observe()
	for _, a := range r.apps {
		if works := r.before.answers[a] != nil; works == a.broken {
			r.T.Fatalf("expected only a bad release to be down before the undo; %s works: %t", a.name, works)
		}
	}

	if r.lockout {
		r.judge(r.revert())
	} else {
		r.judge(r.undo(run))
	}
}

func (r *trial) playArguments(tasks []string) []string {
	r.note("run:\n  - %s", strings.Join(tasks, "\n  - "))
	r.runs++
	file := r.File(fmt.Sprint(r.prefix, r.runs, ".yml"), playbook(tasks))
	return []string{"playbook", "-i", r.Inventory(), "-l", r.name, file}
}

// apply runs tasks, and returns the ID of the run.
func (r *trial) apply(tasks []string) string {
	records := record.Dir(filepath.Join(r.Home, "state", "records"))
	known, err := records.IDs()
	check(r.T, err)
	if _, code := r.volant(r.playArguments(tasks)...); code != 0 {
		r.T.Fatalf("expected the run to succeed, got exit code %d", code)
	}

	ids, err := records.IDs()
	check(r.T, err)
	return slices.DeleteFunc(ids, func(id string) bool { return slices.Contains(known, id) })[0]
}

// lockOut runs the tasks and shuts the login out. It ends the controller, which would keep
// trying to confirm the run.
func (r *trial) lockOut() {
	tasks := append(slices.Clone(r.run.tasks), `copy: {dest: `+lockoutFile+`, content: "AllowUsers nobody\n"}`,
		"service: {name: ssh, state: reloaded}", "debug: {msg: shut out}")
	log, err := os.Create(filepath.Join(r.Home, "output"))
	check(r.T, err)
	defer log.Close() //nolint:errcheck // the run has its own descriptor

	run := exec.CommandContext(r.T.Context(), filepath.Join(r.Bin, "volant"), append(r.playArguments(tasks), "--revert-on-lockout", "1h")...)
	run.Env, run.Dir, run.Stdout, run.Stderr = r.Env, r.Home, log, log
	check(r.T, run.Start())

	var out []byte
	testwait.Poll(harness.Patience*time.Minute, func() bool {
		out, _ = os.ReadFile(log.Name()) // then the text is missing
		return strings.Contains(string(out), "shut out") || strings.Contains(string(out), "PLAY RECAP")
	})
	_ = run.Process.Kill()
	_ = run.Wait() // it was killed
	r.Want(string(out), 0, 0, "shut out")
}

func (r *trial) happen(e event, row string) {
	switch {
	case e.writer != nil:
		r.note("%s stores %s", e.writer.name, row)
		r.ask(e.writer, row)
	case e.tasks != nil:
		r.apply(e.tasks)
	default:
		r.note("by hand:\n  %s", strings.Join(e.script, "\n  "))
		r.shell(strings.Join(e.script, "\n"))
	}

	for _, a := range r.apps { // the next event must not find one that is starting
		r.ask(a, "")
	}
}

func (r *trial) undo(run string) report {
	var interrupted string
	if r.kill != "" {
		var killed bool
		r.call(nil, "arm", r.trap())
		out, code := r.volant("undo", run)
		r.call(&killed, "disarm")
		if !killed {
			r.outcomes = append(r.outcomes, "kill: the undo ended before "+r.kill)
			return r.undoReport(out, code)
		}

		r.outcomes = append(r.outcomes, "kill: "+r.kill)
		interrupted = out
	}

	result := r.undoReport(r.volant("undo", run))
	result.text = interrupted + result.text
	return result
}

func (r *trial) undoReport(out string, code int) report {
	verdict := regexp.MustCompile(`(?m)^([a-z ]+): ` + r.name + `\b`).FindStringSubmatch(out)
	if verdict == nil || (code == 0) != (verdict[1] == "undone") {
		r.T.Fatalf("expected a verdict that agrees with the exit code %d, got %q", code, verdict)
	}

	return report{
		kind: kindUndo, text: out, undone: code == 0, leftAlone: verdict[1] == "left alone",
		putBack: verdict[1] == "failed" && strings.Contains(out, "put back"),
	}
}

// override runs the command that a refusal has printed.
func (r *trial) override(refusal report) report {
	command := overrideCommand.FindStringSubmatch(refusal.text)
	result := r.undoReport(r.volant(strings.Fields(command[1])...))
	if result.leftAlone {
		r.T.Fatal("expected the override to go ahead")
	}
	result.kind = kindOverride
	result.overridden = r.causes(refusal)
	return result
}

// causes returns those that a report names together with an item of the seed.
func (r *trial) causes(result report) (found []string) {
	for _, cause := range []string{changedSince, irreversible, dependency, newerData, credential} {
		if regexp.MustCompile(cause + `[^:\n]*: .*` + r.prefix).MatchString(result.text) {
			found = append(found, cause)
		}
	}
	return found
}

// revert lets the deadline pass, and collects the verdict through a new login.
func (r *trial) revert() report {
	r.shell(expireTimer + "\n" + guardEnds)
	out, code := r.RunEnv(append(slices.Clone(r.Env), "VOLANT_FAST_PATHS=0"), time.Minute, "volant", "adhoc", "-i", r.Inventory(), "-m", "ping", r.name)
	r.note("after the revert:\n%s", out)
	r.Want(out, code, 0, "because no new login confirmed it")

	result := report{kind: kindRevert, text: out, undone: strings.Contains(out, "All of its changes were undone")}
	result.leftAlone = strings.Contains(out, "the rest of the run stays")
	if match := downServices.FindStringSubmatch(out); match != nil {
		result.down = strings.Split(match[1], ", ")
	}
	return result
}

// cleanUp leaves the host fit for the next seed, also after a failure.
func (r *trial) cleanUp() {
	r.shell(strings.NewReplacer("PREFIX", r.prefix, "TREES", strings.Join(trees(r.prefix), " ")).Replace(expireTimer + "\n" + guardEnds + `
if [ -e ` + lockoutFile + ` ]; then rm ` + lockoutFile + `; systemctl reload ssh; fi
systemctl stop 'PREFIX*'
systemctl reset-failed
for name in $(sed -n 's/^Package: PREFIX/PREFIX/p' /var/lib/dpkg/status); do dpkg --force-all -P $name; done
rm -rf TREES /var/tmp/PREFIX*
sed -i /^PREFIX/d /etc/passwd /etc/shadow /etc/group /etc/gshadow`))
}
