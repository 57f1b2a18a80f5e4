// Package pages_test measures the pages of a server with a year of runs, and with a large fleet.
package pages_test

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"volant/controller/report/record"
	"volant/e2e/browser"
	"volant/e2e/harness"
	"volant/internal/testkit/sample"
	"volant/internal/testkit/storetest"
	"volant/internal/testkit/testwait"
)

var (
	measure  = flag.Bool("measure", false, "measure the pages of a year of runs (make bench NAME=pages)")
	yearRuns = flag.Int("runs", 2000, "runs of that year, on 500 hosts each")
	idleFor  = flag.Duration("idle", time.Minute, "how long the idle server is measured; 0 leaves that out")
)

const (
	benchHosts = 500
	benchTasks = 200
	readers    = 100
	liveRuns   = 20
)

// TestMeasure prints how long pages take with a year of runs, and what the server needs.
func TestMeasure(t *testing.T) {
	if !*measure {
		t.Skip("only with -measure")
	}
	dir := t.TempDir()
	records := filepath.Join(dir, "records")
	hosts := sample.Names("web", benchHosts)
	groups := map[string][]string{"even": hosts[:250], "odd": hosts[250:]}
	begun := time.Now()
	writeYear(t, records, hosts, groups)
	large := writeLarge(t, records, hosts, groups)
	t.Logf("%d runs x %d hosts written in %.0f s", *yearRuns, benchHosts, time.Since(begun).Seconds())

	if storetest.OnPostgres() {
		if err := os.WriteFile(filepath.Join(dir, "server.yml"), []byte("database: "+storetest.URL(t)), 0o600); err != nil {
			t.Fatal(err)
		}
		t.Log("on PostgreSQL, whose own memory and processor time are not counted")
	}
	s := startServer(t, dir)
	t.Logf("first page after the start of the program: %.2f s", s.ready.Seconds())
	begun = time.Now()
	testwait.Within(t, 20*time.Minute, "all runs to be indexed", func() bool { return s.gauge(t, "volant_server_runs") >= float64(*yearRuns) })
	t.Logf("all runs indexed after %.0f s", time.Since(begun).Seconds())

	for _, p := range []struct {
		name, path string
		most       time.Duration
	}{
		{"fleet", "/", 50 * time.Millisecond},
		{"run list", "/runs", 50 * time.Millisecond},
		{"run list, what is not well", "/runs?state=bad", 50 * time.Millisecond},
		{"run list of one host", "/runs?host=web77", 50 * time.Millisecond},
		{"host", "/hosts/web77", 50 * time.Millisecond},
		{"search for a message", "/search?q=space+left", 50 * time.Millisecond},
		{"search for nothing there", "/search?q=zebra", 50 * time.Millisecond},
		{"run of 500 hosts x 200 tasks", "/runs/" + large, 300 * time.Millisecond},
	} {
		median, slowest := s.times(t, p.path, 40)
		t.Logf("%-32s median %6.1f ms, slowest %6.1f ms (wanted: %d ms)", p.name, ms(median), ms(slowest), p.most.Milliseconds())
	}
	if *idleFor > 0 {
		s.idle(t)
	}
	s.measureUnderLoad(t, records, hosts, groups)
}

func ms(d time.Duration) float64 { return float64(d.Microseconds()) / 1000 }

// writeYear writes runs over a year; a few hosts fail now and then.
func writeYear(t *testing.T, records string, hosts []string, groups map[string][]string) {
	t.Helper()
	now := time.Now()
	for i := range *yearRuns {
		r := sample.Run{
			Begun: now.Add(-time.Duration(*yearRuns-i) * 365 * 24 * time.Hour / time.Duration(*yearRuns)), Playbook: fmt.Sprintf("job%d.yml", i%30), Hosts: hosts, Groups: groups,
			Commit: fmt.Sprintf("%040x", i/10),
		}
		for n := range 5 {
			r.Tasks = append(r.Tasks, sample.Task{Name: fmt.Sprintf("role%d : Step %d", i%30, n), On: func(host string) sample.Outcome {
				if n == 3 && i%7 == 0 && host == hosts[i%benchHosts] {
					return sample.Outcome{Is: record.Failed, Message: fmt.Sprintf("no space left on device %d", i%200)}
				}
				return sample.Outcome{}
			}})
		}
		if _, err := sample.Write(records, r); err != nil {
			t.Fatal(err)
		}
	}
}

// writeLarge writes a run of many tasks, in which a tenth of the cells changed something.
func writeLarge(t *testing.T, records string, hosts []string, groups map[string][]string) string {
	t.Helper()
	r := sample.Run{Playbook: "large.yml", Hosts: hosts, Groups: groups}
	for n := range benchTasks {
		r.Tasks = append(r.Tasks, sample.Task{Name: fmt.Sprintf("role%d : Step %d", n/10, n), On: func(host string) sample.Outcome {
			if i, _ := strconv.Atoi(strings.TrimPrefix(host, "web")); (i+n)%10 == 0 {
				return sample.Outcome{Is: record.Changed, Message: "done"}
			}
			return sample.Outcome{}
		}})
	}
	id, err := sample.Write(records, r)
	if err != nil {
		t.Fatal(err)
	}
	return id
}

// program is `volant serve`, as a process of its own.
type program struct {
	*harness.Server
	client *harness.ServerClient
	ready  time.Duration
}

func startServer(t *testing.T, dir string) *program {
	t.Helper()
	if os.Getenv("VOLANT_BIN") == "" {
		t.Fatal("VOLANT_BIN names no directory with volant")
	}
	s := &program{Server: harness.StartServer(t, harness.ServerCommand(dir, "--listen", "127.0.0.1:0"))}
	t.Cleanup(func() {
		if err := errors.Join(s.Process.Signal(os.Interrupt), s.Wait()); err != nil {
			t.Error(err)
		}
	})
	s.client = harness.ServerLogin(t, &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 2 * readers}}, s.URL+s.FirstLink(), "ana")
	s.ready = time.Since(s.Started)
	return s
}

func (s *program) get(t *testing.T, path string) string {
	t.Helper()
	r := s.client.Get(s.URL + path)
	if r.Status != http.StatusOK {
		t.Fatalf("%s: expected status 200, got %d", path, r.Status)
	}
	return r.Body
}

// gauge sums a metric of the server.
func (s *program) gauge(t *testing.T, name string) float64 {
	t.Helper()
	sum := 0.0
	for line := range strings.Lines(s.get(t, "/metrics")) {
		if rest, ok := strings.CutPrefix(line, name); ok && (rest[0] == ' ' || rest[0] == '{') {
			v, _ := strconv.ParseFloat(strings.TrimSpace(rest[strings.LastIndexByte(rest, ' '):]), 64)
			sum += v
		}
	}
	return sum
}

func (s *program) times(t *testing.T, path string, n int) (median, slowest time.Duration) {
	t.Helper()
	var all []time.Duration
	for range n {
		begun := time.Now()
		s.get(t, path)
		all = append(all, time.Since(begun))
	}
	slices.Sort(all)
	return all[n/2], all[n-1]
}

// idle measures a server that gets no requests.
func (s *program) idle(t *testing.T) {
	t.Helper()
	time.Sleep(2 * *idleFor) // memory goes back to the system
	before, _ := s.CPUTime()
	time.Sleep(*idleFor) // the measured interval
	after, _ := s.CPUTime()
	t.Logf("idle: %d MB, %d ms of processor time in %s (wanted: 60 MB, none)", s.Memory()>>20, (after - before).Milliseconds(), *idleFor)
}

// measureUnderLoad measures many readers during many runs.
func (s *program) measureUnderLoad(t *testing.T, records string, hosts []string, groups map[string][]string) {
	t.Helper()
	var work sync.WaitGroup
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	ids := make([]string, liveRuns)
	var begun sync.WaitGroup
	for i := range liveRuns {
		begun.Add(1)
		work.Go(func() { // ends with ctx
			r := sample.Run{Playbook: fmt.Sprintf("live%d.yml", i), Hosts: hosts, Groups: groups}
			for n := range 1000 {
				r.Tasks = append(r.Tasks, sample.Task{Name: fmt.Sprintf("Step %d", n)})
			}
			run, err := sample.Begin(records, r)
			if err != nil {
				t.Error(err)
				begun.Done()
				return
			}
			ids[i] = run.ID()
			run.Step()
			begun.Done()
			for ctx.Err() == nil && run.Step() {
				time.Sleep(500 * time.Millisecond) // paces the load
			}
			if err := run.End(); err != nil {
				t.Error(err)
			}
		})
	}
	begun.Wait()
	time.Sleep(2 * time.Second) // the load lasts this long before it is measured
	var mu sync.Mutex
	var all []time.Duration
	var pages atomic.Int64
	before, _ := s.CPUTime()
	start := time.Now()
	for i := range readers { // each reads a page again when it has changed, as the script does
		work.Go(func() {
			for ctx.Err() == nil {
				path := "/runs/" + ids[i%liveRuns]
				if i%5 == 0 {
					path = "/"
				}
				req, err := http.NewRequestWithContext(ctx, http.MethodGet, s.URL+path, nil)
				if err != nil {
					t.Error(err)
					return
				}
				req.Header.Set("Volant-Part", "main")
				at := time.Now()
				r, err := s.client.HTTP.Do(req)
				if err != nil {
					break // the time is over
				}
				_, _ = io.Copy(io.Discard, r.Body) // the same
				_ = r.Body.Close()                 // only read
				pages.Add(1)
				mu.Lock()
				all = append(all, time.Since(at))
				mu.Unlock()
				select {
				case <-time.After(time.Second):
				case <-ctx.Done():
				}
			}
		})
	}
	work.Wait()
	after, _ := s.CPUTime()
	slices.Sort(all)
	t.Logf("%d readers, %d runs that go on: %.0f pages a second, median %.1f ms, 99 %% within %.1f ms, %.2f processors, %d MB",
		readers, liveRuns, float64(pages.Load())/time.Since(start).Seconds(), ms(all[len(all)/2]), ms(all[len(all)*99/100]), (after-before).Seconds()/time.Since(start).Seconds(), s.Memory()>>20)
}

// TestDrawn measures how long a browser takes for the page of a large run, from the
// request to the last pixel.
func TestDrawn(t *testing.T) {
	if !*measure {
		t.Skip("only with -measure")
	}
	s := browser.NewSite(t)
	hosts := sample.Names("web", benchHosts)
	id := writeLarge(t, s.Records, hosts, map[string][]string{"even": hosts[:250], "odd": hosts[250:]})
	s.Login()
	s.Open("/runs/" + id)
	var all []float64
	for range 15 {
		s.Open("/runs/" + id)
		took, err := chromedp.Run(s.Ctx, chromedp.Evaluate[float64]("performance.getEntriesByType('navigation')[0].loadEventEnd"))
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, took)
	}
	slices.Sort(all)
	t.Logf("run page of %d hosts x %d tasks in the browser: median %.0f ms, slowest %.0f ms (wanted: 300 ms)", benchHosts, benchTasks, all[len(all)/2], all[len(all)-1])
}
