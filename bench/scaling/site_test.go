package scaling_test

import (
	"bufio"
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/http"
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

	"volant/controller/link/fleet"
	"volant/e2e/harness"
	"volant/hostagent/home"
	"volant/internal/testkit/storetest"
)

const (
	// concurrentRuns is the limit of each server. More runs would only compete for the same cores.
	concurrentRuns = 2
	requestTimeout = 5 * time.Minute

	serverSettings = `listen: %s:440
plain_http: true
database: %q
max_concurrent_runs: %d
relay: {listen: "0.0.0.0:%s", address: %q}
projects:
  infra: {path: %q}
`
	checkJob = "jobs:\n  site: {inventory: volant.enrolled, playbook: small.yml, slice_size: %d, vars: {fleet_dir: %q}}\n"

	// machineInit is the first process of a server's machine. It collects the CPU time of orphans,
	// and all processes of the machine end with it.
	machineInit = `mount -t proc proc /proc && echo "$0" >/proc/sys/kernel/hostname || exit
trap 'kill $!' TERM
"$@" &
wait $! || wait $!`

	// postgresOptions restore the usual size of the log, which storetest's small segments reduce.
	postgresOptions = "-c max_wal_size=1GB -c shared_preload_libraries=pg_stat_statements"
)

// site is three servers, their database and their hosts.
type site struct {
	t         *testing.T
	hosts     int
	slice     int       // the most hosts in a slice
	servers   []*server // by ID; the first one makes the cluster's decisions
	balancer  balancer
	client    *harness.ServerClient
	simulator *os.Process
	agentsDir string

	statistics *sql.DB // the database postgres, whose transactions are not counted
	database   string  // the name of the servers' database
	postmaster int
	// watcher reads the servers' tables. PostgreSQL counts its work only when it ends.
	watcher *sql.Tx
}

// server is a `volant serve` on a machine of its own.
type server struct {
	*harness.Server // the first process of the machine, since its latest start
	machine         int
	id, dir, home   string
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func program(name string) string { return filepath.Join(os.Getenv("VOLANT_BIN"), name) }

func (s *site) write(dir, name, text string) {
	s.t.Helper()
	must(s.t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
}

func (s *site) read(dir, name string) string {
	s.t.Helper()
	text, err := os.ReadFile(filepath.Join(dir, name))
	must(s.t, err)
	return string(text)
}

// newSite starts the servers and the simulator. No agent has called yet.
func newSite(t *testing.T, hosts, slice int) *site {
	s := &site{t: t, hosts: hosts, slice: slice}
	url, project := s.startPostgres(), s.createProject()
	for machine := range serverCount {
		n := &server{machine: machine, dir: t.TempDir(), home: t.TempDir()}
		s.write(n.dir, "server.yml", fmt.Sprintf(serverSettings, machineAddress(machine), url, concurrentRuns,
			relayPort, net.JoinHostPort(frontendAddress(0), relayPort), project))
		if machine > 0 {
			s.write(n.dir, "seal.key", s.read(s.servers[0].dir, "seal.key"))
		}
		plug(t, machine)
		s.start(n)
		n.id = strings.TrimSpace(s.read(n.dir, "cluster.id"))
		s.servers = append(s.servers, n)
	}
	slices.SortFunc(s.servers, func(a, b *server) int { return strings.Compare(a.id, b.id) })
	for frontend := range frontends {
		s.balancer.route(t, frontend, s.servers[frontend%serverCount])
	}

	front := s.front()
	s.client = harness.ServerLogin(t, &http.Client{Timeout: requestTimeout}, front.URL+front.FirstLink(), "ana")
	front.Stop(syscall.SIGTERM) // hashing the password took memory that an idle server does not have
	s.start(front)
	s.simulate()
	return s
}

// front returns the server whose API the benchmark uses. It never fails.
func (s *site) front() *server { return s.servers[serverCount-1] }

// call uses the API. A body makes it a POST.
func (s *site) call(path, body string, result any) {
	s.t.Helper()
	must(s.t, s.client.Call(s.front().URL+"/api/v2"+path, body, result))
}

func (s *site) startPostgres() (url string) {
	pg := storetest.Start(s.t)
	pg.Expose(s.t, bridgeAddress, postgresOptions)
	url = pg.Database(s.t)
	s.statistics = s.connect(pg.Superuser())
	_, err := s.statistics.Exec("CREATE EXTENSION pg_stat_statements")
	must(s.t, err)
	var pidFile string
	must(s.t, s.statistics.QueryRow("SELECT pg_read_file('postmaster.pid')").Scan(&pidFile))
	_, err = fmt.Sscan(pidFile, &s.postmaster)
	must(s.t, err)

	// The extended protocol would keep a snapshot between queries, and with it all dead rows.
	s.watcher, err = s.connect(url+"&default_query_exec_mode=simple_protocol").BeginTx(context.WithoutCancel(s.t.Context()), nil)
	must(s.t, err)
	s.t.Cleanup(func() { must(s.t, s.watcher.Rollback()) })
	must(s.t, s.watcher.QueryRow("SELECT current_database()").Scan(&s.database))
	return url
}

func (s *site) connect(source string) *sql.DB {
	db, err := sql.Open("pgx", source)
	must(s.t, err)
	s.t.Cleanup(func() { must(s.t, db.Close()) })
	return db
}

// createProject writes the project, and applies its playbook to the files from which the simulator
// records its results.
func (s *site) createProject() (dir string) {
	dir = s.t.TempDir()
	files := s.t.TempDir()
	must(s.t, os.CopyFS(dir, os.DirFS("../fleet")))
	s.write(dir, "ansible.cfg", "[defaults]\ninterpreter_python = /usr/bin/python3\n")
	s.write(dir, "volant.yml", fmt.Sprintf(checkJob, s.slice, files))
	harness.Must(s.t, append(harness.ServerEnviron(s.t.TempDir()), "VOLANT_STATE_DIR="+s.t.TempDir()), program("volant"),
		"playbook", "-i", "s00000,", "-c", "local", "-e", "fleet_dir="+files, filepath.Join(dir, "small.yml"))
	return dir
}

// start boots the machine of a server.
func (s *site) start(n *server) {
	name := machineName(n.machine)
	cmd := exec.Command("ip", "netns", "exec", name, "sh", "-c", machineInit, name, program("volant"), "serve", "--dir", n.dir)
	cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWPID | syscall.CLONE_NEWUTS, Setsid: true}
	cmd.Env = harness.ServerEnviron(n.home)
	if *profileDir != "" {
		cmd.Env = append(cmd.Env, "VOLANT_DEBUG_PROFILE="+s.profiles(name))
	}
	process := harness.StartServer(s.t, cmd)
	n.Server = process
	s.prefer(process.Process)
	if *profileDir != "" {
		s.t.Cleanup(func() { s.write(s.profiles(name), process.Started.Format("150405.log"), process.Log()) })
	}
}

// prefer gives the session of a process more of the CPU than a run, which has a session of its own.
// A server's connections need a sixth of a core. With less, it loses them, and its lease.
func (s *site) prefer(leader *os.Process) {
	err := os.WriteFile(fmt.Sprintf("/proc/%d/autogroup", leader.Pid), []byte("-12"), 0o600)
	if !errors.Is(err, fs.ErrNotExist) { // such a kernel does not schedule by session
		must(s.t, err)
	}
}

// profiles creates a directory for the profiles of this size.
func (s *site) profiles(name string) string {
	dir := filepath.Join(*profileDir, strconv.Itoa(s.hosts), name)
	must(s.t, os.MkdirAll(dir, 0o750))
	return dir
}

// simulate creates an enrollment link, and starts agents that have its token.
func (s *site) simulate() {
	var link struct{ Command string }
	s.call("/enrollments", fmt.Sprintf(`{"max_hosts": %d, "days": 1}`, s.hosts), &link)
	token := regexp.MustCompile(`/enrol/([A-Z2-7]+)`).FindStringSubmatch(link.Command)
	if token == nil {
		s.t.Fatal("expected a token in the enrollment command")
	}
	var call home.Call
	must(s.t, json.Unmarshal([]byte(s.read(s.front().dir, fleet.CallFile)), &call))
	call.Token, call.Addresses = token[1], nil
	call.Controllers = []home.Called{{Key: call.Relay, Name: "unused"}} // simulated agents accept every controller
	for frontend := range frontends {
		call.Addresses = append(call.Addresses, net.JoinHostPort(frontendAddress(frontend), relayPort))
	}
	text, err := json.Marshal(call)
	must(s.t, err)
	s.agentsDir, err = os.MkdirTemp("/run", "agents") // hosts do not share a disk with the database
	must(s.t, err)
	s.write(s.agentsDir, "call.json", string(text))

	cmd := exec.Command(program("volant-lab"), "simulate", "--outbound", "--recorded", "--memory", "--dials="+strconv.Itoa(*dials),
		"--agents", strconv.Itoa(s.hosts), "--dir", s.agentsDir, "--call", filepath.Join(s.agentsDir, "call.json"))
	// The simulator has several processes. With a thread for each core, they would starve the
	// servers.
	cmd.Env = append(harness.ServerEnviron(s.t.TempDir()), "GOMAXPROCS=1")
	cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWPID, Setsid: true} // its children end with it
	cmd.Stderr = os.Stderr
	out, err := cmd.StdoutPipe()
	must(s.t, err)
	must(s.t, cmd.Start())
	s.simulator = cmd.Process
	s.t.Cleanup(func() {
		must(s.t, cmd.Process.Kill())
		_ = cmd.Wait() // it was killed
		must(s.t, os.RemoveAll(s.agentsDir))
	})
	s.prefer(cmd.Process)
	if _, err := bufio.NewReader(out).ReadString('\n'); err != nil {
		s.t.Fatalf("starting the simulator: %v", err)
	}
}

var connectedMetric = regexp.MustCompile(`(?m)^volant_server_agents_connected (\S+)$`)

// connected returns the number of agents that are connected to some servers. It does not log in,
// because the metrics would then have a line for each host.
func (s *site) connected(servers []*server) (total int) {
	anonymous := harness.NewServerClient(s.t, &http.Client{Timeout: requestTimeout})
	for _, n := range servers {
		response := anonymous.Get(n.URL + "/metrics")
		if response.Status == http.StatusServiceUnavailable { // the database was too slow; the caller asks again
			continue
		}
		must(s.t, response.Err())
		found := connectedMetric.FindStringSubmatch(response.Body)
		if found == nil {
			s.t.Fatalf("expected the number of agents in the metrics, got:\n%s", response.Body)
		}
		count, err := strconv.ParseFloat(found[1], 64)
		must(s.t, err)
		total += int(count)
	}
	return total
}

// count returns the number of rows that follow FROM in a query of the servers' database.
func (s *site) count(from string, args ...any) (n int) {
	s.t.Helper()
	must(s.t, s.watcher.QueryRow("SELECT count(*) FROM "+from, args...).Scan(&n))
	return n
}
