package pages_test

import (
	"bytes"
	"cmp"
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/storage/backup"
	"volant/controller/server/storage/datadir"
	"volant/controller/server/storage/store"
	"volant/e2e/harness"
	"volant/internal/freeport"
	"volant/internal/keyfile"
	"volant/internal/testkit/sample"
	"volant/internal/testkit/storetest"
	"volant/internal/testkit/testwait"
)

var (
	fleetSize = flag.Int("hosts", 100_000, "hosts of the large fleet")
	keptData  = flag.String("data", "", "a directory that keeps the filled database for later measurements")
	only      = flag.String("requests", "", "a regular expression for the names of the requests to time")
)

// probe is something whose answer is timed.
type probe struct {
	name, user string
	path       string // "" for volant status
	has        string // a text that shows that the answer is complete
}

// allScenes returns lists of probes. The first of each list meets a server that has just started,
// or has just indexed a run. The others follow it, as when a user goes from page to page.
func allScenes(c *company) [][]probe {
	all, web := strconv.Itoa(len(c.hosts)), c.groups["web"][0]
	return [][]probe{
		{
			{"Fleet", "ana", "/", "base : Configure"},
			{"Fleet of a group", "ana", "/?group=web", "nginx : Configure"},
			{"Fleet, right on the project", "olga", "/", "base : Configure"},
			{"Fleet, right on one job", "dora", "/", "nginx : Configure"},
			{"one host", "ana", "/hosts/" + web, "infra/nginx"},
		},
		{
			{"Hosts", "ana", "/hosts", c.groups["cache"][0]},
			{"Hosts, a later page", "ana", fmt.Sprint("/hosts?page=", len(c.hosts)/200), "/hosts/web"},
			{"Hosts, drifted", "ana", "/hosts?state=drifted", "/hosts/"},
			{"Hosts, by kernel", "ana", "/hosts?sort=-kernel", "6.12.6"},
			{"Hosts, a search", "ana", "/hosts?text=db9.", "db9.region9"},
			{"Hosts of a group", "ana", "/hosts?group=web", web},
			{"Hosts, right on the project", "olga", "/hosts", c.groups["cache"][0]},
			{"Hosts, right on one job", "dora", "/hosts", web},
		},
		{
			{"volant status", "ana", "", `"total": ` + all},
			{"enrolled hosts", "ana", "/access/callers", c.groups["cache"][0]},
			{"enrolled hosts in the API", "ana", "/api/v2/enrolled-hosts", c.hosts[0]},
		},
		{
			{"/metrics", "", "/metrics", "volant_server_hosts"},
			{"/metrics, logged in", "ana", "/metrics", web},
		},
	}
}

// scenes returns the probes that the flag selects.
func scenes(c *company) (selected [][]probe) {
	pattern := regexp.MustCompile(*only)
	for _, scene := range allScenes(c) {
		if scene = slices.DeleteFunc(scene, func(p probe) bool { return !pattern.MatchString(p.name) }); len(scene) > 0 {
			selected = append(selected, scene)
		}
	}
	return selected
}

// TestLargeFleet prints how long the first answers take with many hosts in the database.
func TestLargeFleet(t *testing.T) {
	if !*measure {
		t.Skip("only with -measure")
	}
	c := newCompany(*fleetSize)
	filled := filledDirectory(t, c)
	for _, engine := range []string{"SQLite", "PostgreSQL"} {
		t.Run(engine, func(t *testing.T) {
			s := newFleetSite(t, c)
			if engine == "SQLite" {
				s.copyFrom(filled)
			} else {
				s.importFrom(filled)
			}
			s.measure()
		})
	}
}

// filledDirectory returns a data directory with the fleet, which the caller must not change.
func filledDirectory(t *testing.T, c *company) string {
	t.Helper()
	parent := *keptData
	if parent == "" {
		parent = t.TempDir()
	}
	dir := filepath.Join(parent, fmt.Sprint("fleet-", len(c.hosts)))
	if _, err := os.Stat(dir); !errors.Is(err, fs.ErrNotExist) {
		must(t, err)
		return dir
	}

	begun, unfinished := time.Now(), dir+".unfinished"
	must(t, os.RemoveAll(unfinished))
	c.fill(t, unfinished)
	must(t, os.Rename(unfinished, dir))
	t.Logf("%d hosts written in %.0f s", len(c.hosts), time.Since(begun).Seconds())
	return dir
}

// fleetSite is a server with a large fleet, and its users.
type fleetSite struct {
	*company
	t         *testing.T
	dir, home string
	settings  string
	postgres  *store.DB // nil with SQLite
	server    *harness.Server
	users     map[string]*harness.ServerClient
}

const fleetSettings = `
listen: %s
relay: {listen: "%[2]s", address: "%[2]s"}
teams: {owners: {users: [olga]}, web: {users: [dora]}}
projects:
  infra:
    path: %s
    access: {view: [owners], jobs: {nginx: {view: [web]}}}
`

func newFleetSite(t *testing.T, c *company) *fleetSite {
	t.Helper()
	project, jobs := t.TempDir(), "jobs:\n"
	for job, group := range fleetJobs {
		jobs += fmt.Sprintf("  %s: {playbook: %[1]s.yml, inventory: volant.enrolled, slices: 20}\n", job)
		must(t, os.WriteFile(filepath.Join(project, job+".yml"), []byte("- hosts: "+group+"\n"), 0o600))
	}
	must(t, os.WriteFile(filepath.Join(project, "volant.yml"), []byte(jobs), 0o600))
	return &fleetSite{
		company: c, t: t, dir: t.TempDir(), home: t.TempDir(),
		settings: fmt.Sprintf(fleetSettings, freeport.Address(t), freeport.Address(t), project),
	}
}

// copyFrom copies a data directory. A record with another modification time would be indexed again.
func (s *fleetSite) copyFrom(filled string) {
	s.execute(exec.Command("cp", "-a", filled+"/.", s.dir))
}

// importFrom moves the data to PostgreSQL, as volant serve export and import do.
func (s *fleetSite) importFrom(filled string) {
	t, ctx, scratch := s.t, s.t.Context(), s.t.TempDir()
	address, export := storetest.URL(t), filepath.Join(scratch, datadir.Export)
	s.settings += "database: " + address + "\n"
	s.postgres = storetest.Connect(t, address)

	s.execute(exec.Command("cp", "-a", filled+"/.", scratch)) // opening it may migrate it
	source, err := store.Open(ctx, filepath.Join(scratch, datadir.Database))
	must(t, err)
	_, err = backup.Export(ctx, source, scratch, export)
	must(t, errors.Join(err, source.Close()))
	must(t, backup.Import(ctx, s.dir, export, func() (*store.DB, error) { return store.Connect(ctx, address, "") }))
	_, err = keyfile.Load(filepath.Join(s.dir, "relay.key")) // a server does not invent one for hosts that have enrolled
	must(t, err)
	storetest.Exec(t, s.postgres, "VACUUM") // the PostgreSQL of tests has no autovacuum
}

func (s *fleetSite) execute(cmd *exec.Cmd) string {
	s.t.Helper()
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		s.t.Fatalf("%s: %v\n%s", cmd, err, &stderr)
	}
	return string(out)
}

// volant returns a command of a user who has no other configuration.
func (s *fleetSite) volant(args ...string) *exec.Cmd {
	cmd := exec.Command(filepath.Join(os.Getenv("VOLANT_BIN"), "volant"), args...)
	cmd.Env = append(harness.ServerEnviron(s.home), "XDG_CONFIG_HOME=", "XDG_STATE_HOME=")
	return cmd
}

// restart returns how long the server has taken until it listens.
func (s *fleetSite) restart() time.Duration {
	if s.server != nil {
		s.server.Stop(syscall.SIGTERM)
	}
	s.server = harness.StartServer(s.t, s.volant("serve", "--dir", s.dir))
	return time.Since(s.server.Started)
}

// addUsers starts the server for the first time, and logs in.
func (s *fleetSite) addUsers() {
	must(s.t, os.WriteFile(filepath.Join(s.dir, "server.yml"), []byte(s.settings), 0o600))
	s.restart()
	address := s.server.URL
	ana := harness.ServerLogin(s.t, &http.Client{}, address+s.server.FirstLink(), "ana")
	s.users = map[string]*harness.ServerClient{"ana": ana, "": harness.NewServerClient(s.t, &http.Client{})}
	for _, name := range []string{"olga", "dora"} {
		page := ana.PostForm(address+"/access/invitations", url.Values{"name": {name}, "role": {"member"}})
		s.users[name] = harness.ServerLogin(s.t, &http.Client{}, address+harness.ServerInvitation(page.Body), name)
	}
	login := s.volant("login", address, "--user", "ana")
	login.Stdin = strings.NewReader(harness.ServerPassword + "\n")
	s.execute(login)
}

// cpuTime returns the CPU time of the server and of its connections to PostgreSQL.
func (s *fleetSite) cpuTime() time.Duration {
	sum, _ := s.server.CPUTime()
	if s.postgres == nil {
		return sum
	}
	const backends = "SELECT pid FROM pg_stat_activity WHERE datname = current_database() AND backend_type = 'client backend'"
	for _, pid := range storetest.Column[int](s.t, s.postgres, backends) {
		own, _ := harness.CPUTime(s.t, pid)
		sum += own
	}
	return sum
}

// timing is the cost of an answer. cpu includes what the server does in the background meanwhile.
type timing struct{ wall, cpu time.Duration }

func (t timing) String() string {
	return fmt.Sprintf("%5.2f (%5.2f)", t.wall.Seconds(), t.cpu.Seconds())
}

func (s *fleetSite) ask(p probe) timing {
	s.t.Helper()
	cpu, begun := s.cpuTime(), time.Now()
	var answer string
	if p.path == "" {
		answer = s.execute(s.volant("status", "--json"))
	} else {
		r := s.users[p.user].Get(s.server.URL + p.path)
		must(s.t, r.Err())
		answer = r.Body
	}
	took := time.Since(begun)
	if !strings.Contains(answer, p.has) {
		s.t.Errorf("%s: expected %q in the answer, got %.1000s", p.name, p.has, answer)
	}
	return timing{took, s.cpuTime() - cpu}
}

// awaitIdle waits until the server has ended the work that follows its start or a run.
func (s *fleetSite) awaitIdle() {
	const interval = 500 * time.Millisecond
	testwait.Within(s.t, 10*time.Minute, "an idle server", func() bool {
		before := s.cpuTime()
		time.Sleep(interval) // the measured interval
		return s.cpuTime()-before < interval/10
	})
}

// staleResults is the longest time for which a server answers from results that precede a run.
const staleResults = 5 * time.Second

// slowest asks until the server can no longer answer from earlier results. Any of these answers may
// be the one that waits for the changes.
func (s *fleetSite) slowest(p probe) (most timing) {
	for until, last := time.Now().Add(staleResults), false; !last; {
		last = time.Now().After(until)
		most = slices.MaxFunc([]timing{most, s.ask(p)}, func(a, b timing) int { return cmp.Compare(a.wall, b.wall) })
	}
	return most
}

// addRun adds the run of a slice, which changes another host in each round, and waits until it is
// indexed. Unless it is a check, it gives its hosts a new revision.
func (s *fleetSite) addRun(round int, check bool) {
	hosts := s.hosts[:min(sliceSize, len(s.hosts))]
	run := s.run(pass{job: "base", check: check}, hosts, time.Now())
	run.ID = fmt.Sprintf("%s-%08x", run.Begun.UTC().Format("20060102-150405"), round)
	run.Request = s.addRequest(run, model.Content{Directory: fmt.Sprint("c0de", round)})
	run.Tasks = append(run.Tasks, sample.Task{Name: "base : Add users", On: func(host string) sample.Outcome {
		if host == hosts[round] {
			return sample.Outcome{Is: record.Changed, Message: "carol would be added"}
		}
		return sample.Outcome{}
	}})
	id, err := sample.Write(filepath.Join(s.dir, datadir.Records), run)
	must(s.t, err)
	testwait.Within(s.t, 5*time.Minute, "the run to be indexed", func() bool {
		var host struct {
			Jobs []struct {
				Run string `json:"run_id"`
			}
		}
		must(s.t, s.users["ana"].Call(s.server.URL+"/api/v2/hosts/"+hosts[round], "", &host))
		return strings.Contains(fmt.Sprint(host.Jobs), id)
	})
}

// addRequest stores the finished request of a run beside the server.
func (s *fleetSite) addRequest(run sample.Run, content model.Content) int64 {
	db := s.postgres
	if db == nil {
		var err error
		db, err = store.Open(s.t.Context(), filepath.Join(s.dir, datadir.Database))
		must(s.t, err)
		defer func() { must(s.t, db.Close()) }()
	}
	spec := model.RunSpec{
		Project: fleetProject, Job: "base", Content: content, Requester: model.Trigger(model.BySchedule),
		Definition: &model.Definition{Playbooks: []string{run.Playbook}, Inventories: []string{"volant.enrolled"}},
		Options:    model.Options{Check: run.Check, Hosts: run.Hosts},
	}
	return (&filler{t: s.t, db: db}).addRequest(spec, run.Begun, run.ID).ID
}

// afterRun times a scene after a run.
func (s *fleetSite) afterRun(scene []probe, round int, check bool, timings map[probe]timing) {
	s.addRun(round, check)
	timings[scene[0]] = s.slowest(scene[0])
	for _, p := range scene[1:] {
		timings[p] = s.ask(p)
	}
}

func (s *fleetSite) measure() {
	s.addUsers()
	all := scenes(s.company)
	afterStart, afterCheck, afterChange, again := map[probe]timing{}, map[probe]timing{}, map[probe]timing{}, map[probe]timing{}
	var start time.Duration
	for _, scene := range all {
		start = max(start, s.restart())
		for _, p := range scene {
			afterStart[p] = s.ask(p)
		}
	}

	for _, p := range slices.Concat(all...) { // as on a server that has been in use
		s.ask(p)
	}
	s.awaitIdle()
	var memory int64
	for round, scene := range all {
		s.afterRun(scene, 2*round, true, afterCheck)
		s.afterRun(scene, 2*round+1, false, afterChange)
		for _, p := range scene {
			again[p] = s.ask(p)
			memory = max(memory, s.server.Memory())
		}
	}

	s.t.Logf("%d hosts; seconds (CPU seconds of the server and the database); wanted: 1 s", len(s.hosts))
	s.t.Logf("%-30s %13s  %13s  %14s  %13s", "", "after a start", "after a check", "after a change", "again")
	for _, scene := range all {
		indent := ""
		for _, p := range scene {
			s.t.Logf("%-30s %s  %s   %s  %s", indent+p.name, afterStart[p], afterCheck[p], afterChange[p], again[p])
			indent = "  "
		}
	}
	s.t.Logf("the server listens after at most %.1f s, and has at most %d MB after an answer", start.Seconds(), memory>>20)
}
