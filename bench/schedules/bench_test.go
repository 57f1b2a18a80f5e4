// Package schedules_test measures whether `volant serve` loses, repeats or delays scheduled runs
// when it is killed repeatedly.
package schedules_test

import (
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"volant/controller/report/record"
	"volant/e2e/harness"
	"volant/internal/freeport"
)

var (
	lasts = flag.Duration("serve.time", 0, "how long the server is measured")
	seed  = flag.Uint64("serve.seed", 1, "decides at which run the server is killed")
)

const (
	hosts     = 500
	playbooks = 30
	// minutely and slowly are jobs: 30 x 60 + 10 x 20 runs are 2,000 an hour.
	minutely, slowly = 30, 10
	// lateAfter is how late a run may start, not counting time without a server.
	lateAfter = time.Second
	// settled is how old a planned time is before it counts while the server is measured.
	settled = 20 * time.Second
)

// bench is a server on simulated hosts.
type bench struct {
	t        *testing.T
	bin      string
	dir      string // the data directory
	project  string
	server   *harness.Server
	others   []*bench // further servers, which are not killed
	database string   // URL of PostgreSQL; "": SQLite
	begun    time.Time
	downs    []span
	seen     map[string]*record.Summary // records that were read
	used     time.Duration              // processor time of servers
	runs     time.Duration              // and of their runs
}

// span is a period without a server, from the kill until the next process starts. That process's
// startup time counts as delay.
type span struct{ from, to time.Time }

// TestSchedules runs schedules for a while and kills the server every minute. Its last line
// says how many runs were late, lost or doubled.
func TestSchedules(t *testing.T) {
	if *lasts == 0 {
		t.Skip("make bench NAME=serve measures this")
	}
	b := &bench{t: t, bin: os.Getenv("VOLANT_BIN"), project: t.TempDir(), seen: map[string]*record.Summary{}}
	var result string
	t.Cleanup(func() { fmt.Print(result) }) // after the logs of the servers
	b.simulate(hosts)
	b.write()
	b.first()
	b.share()
	b.start()
	b.startOthers()
	time.Sleep(3 * time.Second) // memory is measured at this age of the server
	firstMemory := b.server.Memory() >> 20
	fmt.Printf("%d simulated hosts, %d jobs, seed %d; the server takes %d MB\n", hosts, minutely+slowly, *seed, firstMemory)
	r := rand.New(rand.NewPCG(*seed, 0))
	b.begun = time.Now()
	end := b.begun.Add(*lasts)
	for n := 1; ; n++ {
		next := b.near(b.begun.Add(time.Duration(n)*time.Minute), r)
		if next.After(end) {
			break
		}
		time.Sleep(time.Until(next)) // the planned time of the fault
		memory := b.server.Memory() >> 20
		away := time.Duration(0)
		if n%4 == 0 { // schedules have to make up for a time
			away = 5 * time.Second
		}
		b.kill(away)
		s := b.count(time.Now().Add(-settled))
		fmt.Printf("%6s: %s; latest %s; server %d MB\n", time.Since(b.begun).Round(time.Second), s, s.worst.Round(time.Millisecond), memory)
	}
	time.Sleep(time.Until(end.Add(settled))) // what was planned until then is over
	lastMemory := b.server.Memory() >> 20
	s := b.count(end)
	b.stop()
	for _, o := range b.others {
		o.stop()
		b.used, b.runs = b.used+o.used, b.runs+o.runs
	}
	for _, w := range s.wrong[:min(len(s.wrong), 50)] {
		fmt.Println(w)
	}
	fmt.Printf("killed %d times; %d planned times came while there was no server; the latest run began after %s, half of them after %s\n",
		len(b.downs), s.down, s.worst.Round(time.Millisecond), s.median.Round(time.Millisecond))
	each := time.Duration(max(1, s.runs))
	fmt.Printf("server: %d MB at the beginning, %d MB at the end; processor time a run: %s, and %s of its own process\n",
		firstMemory, lastMemory, (b.used / each).Round(time.Millisecond), (b.runs / each).Round(time.Millisecond))
	result = fmt.Sprintln(s)
	if s.bad() > 0 {
		t.Fail()
	}
}

// near returns a moment shortly after a scheduled time, so that a kill hits the server while it starts a run.
func (b *bench) near(at time.Time, r *rand.Rand) time.Time {
	var offsets []time.Duration
	for job, planned := range b.firings() {
		if job < fmt.Sprintf("j%02d", minutely) {
			for t := range planned {
				offsets = append(offsets, t.Sub(t.Truncate(time.Minute)))
				break
			}
		}
	}
	if len(offsets) == 0 {
		return at
	}
	slices.Sort(offsets) // the same seed is the same choice
	return at.Truncate(time.Minute).Add(offsets[r.IntN(len(offsets))] + time.Duration(r.IntN(150))*time.Millisecond)
}

// simulate starts the hosts. Their keys are in the data directory of the server.
func (b *bench) simulate(hosts int, options ...string) {
	dir := b.t.TempDir()
	b.dir = filepath.Join(dir, "state")
	cmd := exec.Command(filepath.Join(b.bin, "volant-lab"), append([]string{"simulate", "--agents", fmt.Sprint(hosts), "--memory", "--dir", dir}, options...)...)
	out, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err == nil {
		_, err = out.Read(make([]byte, 100))
	}
	if err != nil {
		b.t.Fatal(err)
	}
	b.t.Cleanup(func() {
		_ = cmd.Process.Signal(os.Interrupt)
		_ = cmd.Wait() // it was interrupted
	})
	text, err := os.ReadFile(filepath.Join(dir, "inventory.ini"))
	if err != nil {
		b.t.Fatal(err)
	}
	groups := map[int][]string{}
	for i, line := range strings.Split(strings.TrimSpace(string(text)), "\n")[1:] {
		name, _, _ := strings.Cut(line, " ")
		groups[i%(minutely+slowly)] = append(groups[i%(minutely+slowly)], name)
	}
	for _, g := range slices.Sorted(maps.Keys(groups)) {
		text = fmt.Appendf(text, "[g%02d]\n%s\n", g, strings.Join(groups[g], "\n"))
	}
	b.put(b.project, "hosts", string(text))
}

func (b *bench) put(dir, name, text string) {
	if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
		b.t.Fatal(err)
	}
}

// write writes the project and the settings.
func (b *bench) write() {
	for i := range playbooks {
		b.put(b.project, fmt.Sprintf("p%02d.yml", i), "- hosts: all\n  gather_facts: false\n  tasks:\n"+strings.Repeat("  - ping:\n", 10))
	}
	b.put(b.project, "ansible.cfg", "[defaults]\ninterpreter_python = /usr/bin/python3\n")
	var jobs strings.Builder
	jobs.WriteString("defaults: {inventory: hosts}\njobs:\n")
	for i := range minutely + slowly {
		every := "1m"
		if i >= minutely {
			every = "3m"
		}
		fmt.Fprintf(&jobs, "  j%02d: {playbook: p%02d.yml, limit: g%02d, schedules: [{every: %s, spread: %s, missed: once}]}\n", i, i%playbooks, i, every, every)
	}
	b.put(b.project, "volant.yml", jobs.String())
	b.configure()
}

// configure writes the settings of the server.
func (b *bench) configure() {
	b.put(b.dir, "server.yml", fmt.Sprintf("listen: %s\ndatabase: %q\nprojects:\n  bench: {path: %s}\n", freeport.Address(b.t), b.database, b.project))
}

// first runs each job once, so that its hosts are known.
func (b *bench) first() {
	var used time.Duration
	for i := range minutely + slowly {
		cmd := exec.Command(filepath.Join(b.bin, "volant"), "playbook", fmt.Sprintf("p%02d.yml", i%playbooks), "--inventory", "hosts", "--limit", fmt.Sprintf("g%02d", i))
		cmd.Dir = b.project
		cmd.Env = append(os.Environ(), "VOLANT_STATE_DIR="+b.dir, fmt.Sprintf("VOLANT_JOB=bench/j%02d", i))
		if out, err := cmd.CombinedOutput(); err != nil {
			b.t.Fatalf("%s: %s", err, out)
		}
		used += cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
	}
	fmt.Printf("a run on %d hosts takes %s of processor time\n", hosts/(minutely+slowly), (used / (minutely + slowly)).Round(time.Millisecond))
}

func (b *bench) start() {
	b.server = harness.StartServer(b.t, harness.ServerCommand(b.dir))
}

// kill ends the server without a warning, and starts it again.
func (b *bench) kill(away time.Duration) {
	from := time.Now()
	b.end(syscall.SIGKILL)
	time.Sleep(away) // the duration of the fault
	b.start()
	b.downs = append(b.downs, span{from, b.server.Started})
}

func (b *bench) stop() { b.end(syscall.SIGTERM) }

// end stops the server, and adds up its processor time and that of its runs which have ended.
func (b *bench) end(by os.Signal) {
	if b.server.Ended() {
		b.t.Fatalf("the server has ended: %v", b.server.Wait())
	}
	used, runs := b.server.CPUTime()
	b.used, b.runs = b.used+used, b.runs+runs
	b.server.Stop(by)
}
