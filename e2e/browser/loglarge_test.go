package browser

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"testing"
	"time"

	"volant/controller/report/record"
	"volant/controller/server/setup/settings"
	"volant/e2e/harness"
	"volant/internal/testkit/sample"
)

// TestLargeLog opens a run of 2,000 hosts and 200 tasks in which every result is different.
func TestLargeLog(t *testing.T) {
	harness.ReleaseTier(t)
	s := newSiteWith(t, 0, func(*settings.Settings) {})
	s.look(1400, "light")
	s.Login()
	s.Open("/runs")
	// Each tab gets its own run, so that it is the first to read the record.
	var id string
	for i, tab := range []string{"", "/log"} {
		run := sample.Run{Playbook: fmt.Sprintf("large%d.yml", i), Hosts: sample.Names("web", 2000), Begun: time.Now().Add(time.Duration(i-5) * time.Minute)}
		for n := range 200 {
			run.Tasks = append(run.Tasks, sample.Task{Name: fmt.Sprintf("role%d : Step %d", n/10, n+1), On: func(host string) sample.Outcome {
				return sample.Outcome{Is: record.Changed, Message: fmt.Sprintf("step %d on %s.\nchecksum %016x%016x\nWrote %d bytes to /var/lib/app/releases/current/data",
					n+1, host, rand.Uint64(), rand.Uint64(), rand.Uint32())}
			}})
		}
		var err error
		if id, err = sample.Write(s.Records, run); err != nil {
			t.Fatal(err)
		}
		s.holds("the run in the index", fmt.Sprintf(`(fetch("/api/v2/runs").then(r => r.text()).then(text => { window.runs = text }),
			JSON.parse(window.runs).items.some(r => r.id === %q && r.status === "changed"))`, id))
		for _, which := range []string{"first", "second"} {
			s.Open("/runs/" + id + tab)
			s.script(`(window.drawn = 0, requestAnimationFrame(() => setTimeout(() => { window.drawn = performance.now() })))`)
			s.holds("a drawn page", "window.drawn")
			ms, err := strconv.ParseFloat(s.script("window.drawn"), 64)
			t.Logf("/runs/ID%s, %s opening: drawn after %.0f ms, of which the server took %s ms; %s elements", tab, which, ms,
				s.script(`Math.round(performance.getEntriesByType("navigation")[0].responseStart)`), s.script(`document.querySelectorAll("*").length`))
			if limit := harness.LatencyLimit(time.Second); err != nil || ms > float64(limit.Milliseconds()) {
				t.Errorf("expected the page within %s: %v", limit, err)
			}
		}
	}
	s.holds("all tasks with their counts", `document.querySelectorAll(".log-task").length === 200 && fold("Step 200").textContent.includes("2000 changed")`)
	s.holds("the last task to load when it is on the screen", `(fold("Step 200").scrollIntoView(), fold("Step 200").textContent.includes("Show more results (1980)"))`)
	s.script(`document.querySelector("#t200 .later").click()`)
	s.holds("more results", `fold("Step 200").querySelectorAll(".log-row").length === 220`)

	s.Open("/runs/" + id + "/log?q=step+177+on+web1999.")
	s.holds("one match", `document.querySelectorAll(".log-row").length === 1 && fold("Step 177")`)
	s.Open("/runs/" + id + "/log" + s.script(`document.querySelector(".log-line[id] a").getAttribute("href")`))
	s.holds("the linked line", `document.querySelector(":target").textContent.includes("step 177 on web1999.")`)
	s.expectNoProblems()
}
