package schedules_test

import (
	"database/sql"
	"encoding/json"
	"flag"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/e2e/harness"
	"volant/internal/testkit/testwait"
	"volant/internal/thousands"
)

var (
	fleetOf = flag.Int("serve.check", 0, "of how many hosts a check is measured")
	profile = flag.String("serve.profile", "", "directory for the server's Go profiles")
)

const (
	checkJob = "jobs:\n  j00: {inventory: hosts, playbook: same.yml, vars: {fleet_dir: %q}, schedules: [{at: %q, zone: UTC, check: true}]}\n"
	// checkNotice is how long the server gets to find a new schedule; it looks every 30 seconds.
	checkNotice = 34 * time.Second
)

// TestCheck runs bench/fleet/same.yml as a scheduled check while the Fleet page is open. It
// measures the time until the page shows the result of every host, and what that costs the server.
func TestCheck(t *testing.T) {
	if *fleetOf == 0 {
		t.Skip("make bench NAME=check measures this")
	}
	b := &bench{t: t, bin: os.Getenv("VOLANT_BIN"), project: t.TempDir(), seen: map[string]*record.Summary{}}
	files := t.TempDir()
	if err := os.CopyFS(b.project, os.DirFS("../fleet")); err != nil {
		t.Fatal(err)
	}
	b.put(b.project, "ansible.cfg", "[defaults]\ninterpreter_python = /usr/bin/python3\n")
	harness.Must(t, append(os.Environ(), "VOLANT_STATE_DIR="+t.TempDir()), filepath.Join(b.bin, "volant"),
		"playbook", "-i", "s00000,", "-c", "local", "-e", "fleet_dir="+files, filepath.Join(b.project, "same.yml"))
	b.simulate(*fleetOf, "--recorded")
	b.configure()
	due := b.schedule(files, 5*time.Second)
	serve := harness.ServerCommand(b.dir)
	serve.Env = append(harness.ServerEnviron(t.TempDir()), "VOLANT_DEBUG_PROFILE="+*profile)
	b.server = harness.StartServer(t, serve)
	client := harness.ServerLogin(t, &http.Client{Timeout: 5 * time.Minute}, b.server.URL+b.server.FirstLink(), "ana")

	fmt.Println("check      hosts  current s  after the run s  server CPU s  server peak MiB  run CPU s  pool CPU s")
	b.measureCheck(client, "first", due, model.HostInSync)
	b.measureCheck(client, "second", b.schedule(files, checkNotice), model.HostInSync)
	b.measureCheck(client, "different", b.schedule(t.TempDir(), checkNotice), model.HostPending) // 24 tasks would change every host
}

// schedule schedules one check of the directory files, and returns when it is due.
func (b *bench) schedule(files string, after time.Duration) time.Time {
	due := time.Now().Add(after).Truncate(time.Second)
	b.put(b.project, "volant.yml", fmt.Sprintf(checkJob, files, due.UTC().Format(time.DateTime)))
	return due
}

// measureCheck waits for a check, expects a status for all hosts, and prints a row.
func (b *bench) measureCheck(client *harness.ServerClient, name string, due time.Time, status model.HostStatus) {
	t := b.t
	db, err := sql.Open("sqlite", harness.ServerSQLite(b.dir))
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()            //nolint:errcheck // only read
	time.Sleep(time.Until(due)) // the planned time
	proc := fmt.Sprint("/proc/", b.server.Process.Pid)
	b.put(proc, "clear_refs", "5") // resets the peak memory
	serverBefore, runsBefore := b.server.CPUTime()
	poolBefore := b.poolCPUTime()

	var page harness.ServerResponse
	var shown struct{ Version uint64 }
	var finished int64
	for current := 0; current < *fleetOf; time.Sleep(100 * time.Millisecond) { // the page's script also waits between changes
		err := db.QueryRow("SELECT count(*), (SELECT coalesce(max(ended), 0) FROM runs) FROM host_jobs WHERE at >= ?", due.UnixMilli()).Scan(&current, &finished)
		known := shown.Version
		if err == nil {
			err = json.Unmarshal([]byte(client.Get(b.server.URL+"/live?poll").Body), &shown)
		}
		if err != nil || time.Since(due) > 30*time.Minute {
			t.Fatalf("%d of %d hosts are current after %s: %v", current, *fleetOf, time.Since(due), err)
		}
		if shown.Version != known || current == *fleetOf {
			page = client.Get(b.server.URL + "/")
		}
	}
	tile := regexp.MustCompile(fmt.Sprintf(`href="/hosts\?state=%s">\s*<span[^<]*</span> <b class="n">%s<`, status, thousands.Format(*fleetOf)))
	shows := tile.MatchString(page.Body) || testwait.Poll(time.Minute, func() bool { // the server reuses a page for a moment
		page = client.Get(b.server.URL + "/")
		return tile.MatchString(page.Body)
	})
	took := time.Since(due)
	if !shows {
		text := strings.Join(strings.Fields(regexp.MustCompile(`<[^>]*>`).ReplaceAllString(page.Body, " ")), " ")
		t.Errorf("expected %d hosts with the status %s, but the page says: %.1500s", *fleetOf, status, text)
	}
	time.Sleep(3 * time.Second) // work that follows a run counts too
	server, runs := b.server.CPUTime()
	text, err := os.ReadFile(proc + "/status")
	_, peak, _ := strings.Cut(string(text), "VmHWM:")
	var peakKiB int
	if _, scanErr := fmt.Sscan(peak, &peakKiB); scanErr != nil {
		t.Fatal(err, scanErr)
	}
	fmt.Printf("%-9s %6d %10.1f %16.1f %13.2f %16d %10.1f %11.1f\n", name, *fleetOf, took.Seconds(), due.Add(took).Sub(time.UnixMilli(finished)).Seconds(),
		(server - serverBefore).Seconds(), peakKiB>>10, (runs - runsBefore).Seconds(), (b.poolCPUTime() - poolBefore).Seconds())
}

// poolCPUTime returns the CPU time of the connection pool, or 0 if none is running.
func (b *bench) poolCPUTime() time.Duration {
	sockets, _ := filepath.Glob(filepath.Join(b.dir, "pool*.sock")) // the pattern is valid
	if len(sockets) == 0 {
		return 0
	}
	fd, err := unix.Socket(unix.AF_UNIX, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		b.t.Fatal(err)
	}
	defer unix.Close(fd) //nolint:errcheck // nothing was written
	if err := unix.Connect(fd, &unix.SockaddrUnix{Name: sockets[0]}); err != nil {
		b.t.Fatal(err)
	}
	peer, err := unix.GetsockoptUcred(fd, unix.SOL_SOCKET, unix.SO_PEERCRED)
	if err != nil {
		b.t.Fatal(err)
	}
	own, _ := harness.CPUTime(b.t, int(peer.Pid))
	return own
}
