package multiserver

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"volant/controller/report/record"
)

// schedules can be removed from a job without changing its command, which would end queued requests.
var schedules = regexp.MustCompile(`, schedules: .*\]`)

func (c *chaos) violation(format string, args ...any) {
	c.violations++
	c.t.Errorf(format, args...)
}

// check returns the number of runs.
func (c *chaos) check(end time.Time) int {
	records := map[int64][]*record.Summary{}
	for _, n := range c.Nodes {
		ids, err := n.records().IDs()
		c.must(err)
		for _, id := range ids {
			s := n.recordEnds(id)
			records[s.Request] = append(records[s.Request], s)
		}
		if n.Server.Ended() {
			c.violation("server %s has ended by itself", n.id)
		}
	}
	all, outcomes := c.requests("TRUE"), map[string]int{}
	for _, q := range all {
		if q.job[0] == 'j' {
			c.checkRequest(q, records[q.id])
		} else if len(records[q.id]) > 1 {
			c.violation("%d records of %+v", len(records[q.id]), q)
		}
		if c.pipelineState(q.id) == "" { // a pipeline has no run
			outcomes[q.outcome]++
		}
	}
	for _, id := range c.clicked {
		if !slices.ContainsFunc(all, func(q Request) bool { return q.id == id }) {
			c.violation("request %d was accepted, and is lost", id)
		}
	}
	if extra := c.requests("q.attempt > 1 AND q.id NOT IN (SELECT retry FROM requests) OR q.who = 'schedule' AND q.attempt = 1 AND q.id NOT IN (SELECT request FROM firings)"); len(extra) > 0 {
		c.violation("doubled: %+v", extra)
	}
	for i := range chaosHosts {
		c.checkHost(fmt.Sprint("h", i+1))
	}
	firings, repeats := 0, 0
	for _, p := range c.pipelines {
		repeats += c.checkPipeline(p)
	}
	fmt.Printf("seed %d: %d pipelines; %d stages were repeated after a fault\n", *seed, len(c.pipelines), repeats)
	for i := range chaosJobs {
		firings += c.checkFirings(fmt.Sprint("j", i), end)
	}
	fmt.Printf("seed %d: %d firings; %d runs finished, %d were interrupted, %d never began; %d were retries\n",
		*seed, firings, outcomes["changed"], outcomes["interrupted"], outcomes[""], len(c.requests("q.attempt > 1")))
	return len(all)
}

// checkRequest: no task ran twice, the state is true, and only a fault of its own server cut it short.
func (c *chaos) checkRequest(q Request, records []*record.Summary) {
	job := int(q.job[1] - '0')
	done, finished := c.Done(fmt.Sprint("h", job%chaosHosts+1), q.id), q.outcome == "changed"
	switch {
	case len(records) > 1 || !strings.HasPrefix("123", done):
		c.violation("%d records and the steps %q of %+v", len(records), done, q)
	case len(records) == 1 && string(records[0].State) != q.outcome:
		c.violation("the record says %s of %+v", records[0].State, q)
	case finished && done != "123", q.outcome == "" && done != "":
		c.violation("the host has done the steps %q of %+v", done, q)
	case q.state == "withdrawn" && len(c.requests("q.retry = $1 AND r.state = 'changed'", q.id)) == 1: // a retry that was not needed
	case !finished && q.outcome != "interrupted" && q.state != "broken":
		c.violation("neither finished nor interrupted: %+v", q)
	case (!finished || q.Retry != 0) && !c.wasHit(q):
		c.violation("interrupted without a fault of its server: %+v", q)
	case job%2 == 0 && !finished && q.Retry == 0 && q.attempt < 3:
		c.violation("not retried: %+v", q)
	case job%2 == 1 && q.Retry != 0:
		c.violation("retried without retry: %+v", q)
	}
}

// wasHit reports whether a fault of its server can explain the end of a request.
func (c *chaos) wasHit(q Request) bool {
	begun := time.UnixMilli(q.begun)
	return slices.ContainsFunc(c.hits, func(h hit) bool {
		return h.server == q.Server && begun.Before(h.to.Add(time.Second)) && !slices.ContainsFunc(h.closed, func(o Request) bool { return o.id == q.id })
	})
}

// checkHost: once another run has begun on a host, the one before does nothing more there.
func (c *chaos) checkHost(host string) {
	last, seen := "", map[string]bool{}
	for line := range strings.Lines(c.read(c.work, host+".log")) {
		id, _, _ := strings.Cut(line, " ")
		if id != last && seen[id] {
			c.violation("request %s went on on %s after %s had begun", id, host, last)
		}
		last, seen[id] = id, true
	}
}

// checkFirings: each minute has one firing. It has a request, or shares one that still waited.
func (c *chaos) checkFirings(job string, end time.Time) (n int) {
	rows, err := c.db.Query("SELECT planned, why FROM firings WHERE schedule LIKE $1 ORDER BY planned", "infra/"+job+" %")
	c.must(err)
	defer rows.Close() //nolint:errcheck // the error is that of Err
	last := c.begun
	for ; rows.Next(); n++ {
		var planned int64
		var why string
		c.must(rows.Scan(&planned, &why))
		at := time.UnixMilli(planned)
		if gap := at.Sub(last); gap > time.Minute || n > 0 && gap < time.Minute || why != "" && why != "The previous run is still queued." {
			c.violation("%s fired %s after the time before: %s", job, gap, why)
		}
		last = at
	}
	c.must(rows.Err())
	if end.Sub(last) > time.Minute {
		c.violation("%s has not fired since %s", job, last)
	}
	return n
}
