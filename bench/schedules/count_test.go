package schedules_test

import (
	"database/sql"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"volant/controller/report/record"
	_ "volant/controller/server/storage/store" // has the engine
	"volant/e2e/harness"
	"volant/internal/testkit/testwait"
)

// sums counts the outcomes of scheduled times.
type sums struct {
	runs, late, lost, doubled int

	down          int // planned while there was no server
	median, worst time.Duration
	wrong         []string
}

func (s *sums) String() string {
	return fmt.Sprintf("%d runs, %d late, %d lost, %d doubled", s.runs, s.late, s.lost, s.doubled)
}

func (s *sums) bad() int { return s.late + s.lost + s.doubled }

// firing is a scheduled time as the server recorded it.
type firing struct {
	request    int64
	begun      time.Time // when the server was about to start the process
	state, why string
}

// count compares the times at which jobs were due, computed from their periods, with the records of
// runs. The server's data is used only to match them.
func (b *bench) count(until time.Time) *sums {
	s := &sums{}
	byRequest := b.records()
	var late []time.Duration
	for job, planned := range b.firings() {
		period := time.Minute
		if job >= fmt.Sprintf("j%02d", minutely) {
			period = 3 * time.Minute
		}
		var first time.Time // its times are apart by the period
		for at := range planned {
			if first.IsZero() || at.Before(first) {
				first = at
			}
		}
		if first.IsZero() { // it never came, and its offset is not known
			first = b.begun.Add(period)
		}
		for first.Add(-period).After(b.begun) {
			first = first.Add(-period)
		}
		for at := first; at.Before(until); at = at.Add(period) {
			if at.Before(b.begun) {
				continue
			}
			f := planned[at]
			runs := byRequest[f.request]
			if f.request == 0 || len(runs) == 0 {
				s.lost++
				s.wrong = append(s.wrong, fmt.Sprintf("lost: %s of %s: request %d %s %s", job, at.Format(time.TimeOnly), f.request, f.state, f.why))
				continue
			}
			s.runs++
			if n := len(runs) - 1; n > 0 {
				s.doubled += n
				s.wrong = append(s.wrong, fmt.Sprintf("doubled: %s of %s: request %d", job, at.Format(time.TimeOnly), f.request))
			}
			delay := runs[0].Begun.Sub(at)
			for _, d := range b.downs {
				if filepath.Dir(filepath.Dir(runs[0].Path)) != b.dir { // its server was never away
					break
				}
				if without := earlier(d.to, runs[0].Begun).Sub(later(d.from, at)); without > 0 {
					delay -= without
				}
				if at.After(d.from) && at.Before(d.to) {
					s.down++
				}
			}
			if delay > lateAfter {
				s.late++
				s.wrong = append(s.wrong, fmt.Sprintf("late: %s of %s by %s, of which its process took %s to begin", job, at.Format(time.TimeOnly), delay.Round(time.Millisecond), runs[0].Begun.Sub(f.begun).Round(time.Millisecond)))
			}
			if end := runs[0]; end.End != nil && end.End.Code != 0 {
				s.wrong = append(s.wrong, fmt.Sprintf("failed: %s of %s: %s", job, at.Format(time.TimeOnly), end.End.Error))
			}
			late = append(late, delay)
			delete(byRequest, f.request)
		}
		for at, f := range planned { // later ones, and those before the beginning
			if !at.Before(until) || at.Before(b.begun) {
				delete(byRequest, f.request)
			}
		}
	}
	delete(byRequest, 0) // the first ones
	for id, runs := range byRequest {
		s.doubled += len(runs)
		s.wrong = append(s.wrong, fmt.Sprintf("doubled: request %d belongs to no planned time", id))
	}
	if len(late) > 0 {
		slices.Sort(late)
		s.median, s.worst = late[len(late)/2], late[len(late)-1]
	}
	return s
}

func earlier(a, b time.Time) time.Time {
	if a.Before(b) {
		return a
	}
	return b
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}

// records are the runs by the numbers of their requests.
func (b *bench) records() map[int64][]*record.Summary {
	dir := record.Dir(filepath.Join(b.dir, "records"))
	ids, err := dir.IDs()
	if err != nil {
		b.t.Fatal(err)
	}
	out := map[int64][]*record.Summary{}
	for _, id := range ids {
		r := b.seen[id]
		if r == nil || r.End == nil {
			if r, err = dir.Summary(id); err != nil { // it begins
				continue
			}
			b.seen[id] = r
		}
		out[r.Request] = append(out[r.Request], r)
	}
	for _, o := range b.others {
		for request, runs := range o.records() {
			out[request] = append(out[request], runs...)
		}
	}
	return out
}

// firings are the planned times of each job.
func (b *bench) firings() map[string]map[time.Time]firing {
	engine, name := "sqlite", harness.ServerSQLite(b.dir)
	if b.database != "" {
		engine, name = "pgx", b.database
	}
	db, err := sql.Open(engine, name)
	if err != nil {
		b.t.Fatal(err)
	}
	defer db.Close() //nolint:errcheck // only read
	const query = `SELECT substr(f.schedule, 7, 3), f.planned, f.request, f.why || coalesce(q.error, ''), coalesce(q.state, 'none'), coalesce(q.begun, 0)
		FROM firings f LEFT JOIN requests q ON q.id = f.request`
	var rows *sql.Rows
	testwait.Poll(5*time.Second, func() bool { // the server may just have been killed, or begin
		rows, err = db.Query(query)
		return err == nil
	})
	if err != nil {
		b.t.Fatal(err)
	}
	defer rows.Close() //nolint:errcheck // the error is that of Err
	out := map[string]map[time.Time]firing{}
	for i := range minutely + slowly {
		out[fmt.Sprintf("j%02d", i)] = map[time.Time]firing{}
	}
	for rows.Next() {
		var job string
		var at, begun int64
		var f firing
		if err := rows.Scan(&job, &at, &f.request, &f.why, &f.state, &begun); err != nil {
			b.t.Fatal(err)
		}
		f.begun = time.UnixMilli(begun)
		out[job][time.UnixMilli(at)] = f
	}
	if err := rows.Err(); err != nil {
		b.t.Fatal(err)
	}
	return out
}
