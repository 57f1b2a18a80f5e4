package runner

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"volant/controller/record"
)

// startWithin is how long after its start a run may have no record yet.
const startWithin = time.Minute

// recordWithin is how long after the start of a run its record may become known.
const recordWithin = 24 * time.Hour

// isOpen is the condition of the index of requests that are not over. Without it SQLite
// reads all requests.
const isOpen = "state IN ('asked', 'waiting', 'running')"

// hasEnded tells whether the process of a request is gone. The record says the same, but is
// read a little later, and whoever waits for the place need not wait for that.
func (r *Runner) hasEnded(q *Request) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.children[q.ID] == nil && q.Run != "" && !r.ended[q.ID] && !r.adopted[q.ID] {
		r.adopted[q.ID] = true
		r.work.Go(func() { r.adopt(q) }) // ends with the process, or with the server
	}
	return r.ended[q.ID]
}

// adopt waits for the end of a process that an earlier server started.
func (r *Runner) adopt(q *Request) {
	pid, err := r.processOf(q)
	if err != nil { // the record tells, as soon as it is read
		return
	}
	fd, err := unix.PidfdOpen(pid, 0)
	if err != nil {
		return
	}
	defer unix.Close(fd) //nolint:errcheck // nothing was written
	for {
		n, err := unix.Poll([]unix.PollFd{{Fd: int32(fd), Events: unix.POLLIN}}, int(time.Second/time.Millisecond)) //nolint:gosec // file descriptors are small
		if err != nil && !errors.Is(err, unix.EINTR) {
			return
		}
		if n > 0 {
			r.mu.Lock()
			r.ended[q.ID] = true
			r.mu.Unlock()
			r.look()
			return
		}
		select {
		case <-r.ending:
			return
		default:
		}
	}
}

// forgetEnded forgets processes of requests that are over. open are the others.
func (r *Runner) forgetEnded(open []*Request) {
	r.mu.Lock()
	defer r.mu.Unlock()
	gone := func(id int64, _ bool) bool {
		return !slices.ContainsFunc(open, func(q *Request) bool { return q.ID == id })
	}
	maps.DeleteFunc(r.ended, gone)
	maps.DeleteFunc(r.adopted, gone)
	maps.DeleteFunc(r.interrupted, func(id int64, _ time.Time) bool { return gone(id, true) })
}

// lost tells whether a request has neither a record nor a process of this server: an
// earlier one was killed while it started the run.
func (r *Runner) lost(q *Request) bool {
	return q.Run == "" && !r.isChild(q.ID) && r.Now().Sub(q.Begun) > startWithin && !r.awaitsIndex(q)
}

// awaitsIndex tells whether a record is here that the index lacks, as after an outage of PostgreSQL.
func (r *Runner) awaitsIndex(q *Request) bool {
	return r.DB.Shared() && r.Now().Sub(q.Begun) < recordWithin && r.hasRecord(q)
}

// guard interrupts a run that takes too long, or that has failed on too many hosts.
func (r *Runner) guard(ctx context.Context, q *Request) {
	j, err := r.Projects.Job(q.Project, q.Job)
	if err != nil || q.Run == "" {
		return
	}
	why, begun := "", q.Begun
	r.mu.Lock()
	if own := r.children[q.ID]; own != nil && !own.begun.IsZero() {
		begun = own.begun
	}
	r.mu.Unlock()
	if j.Timeout > 0 && r.Now().Sub(begun) > time.Duration(j.Timeout) {
		why = "it takes longer than " + time.Duration(j.Timeout).String()
	}
	if going := r.Live.Get(q.Run); going != nil && (j.StopAbove.Hosts > 0 || j.StopAbove.Percent > 0) {
		going.View(func(report *record.Report, _ uint64) {
			c := record.Count(report.Recaps())
			all := 0
			for _, t := range report.Tasks[:min(1, len(report.Tasks))] {
				all = len(t.Play.Hosts)
			}
			bad := c.Failed + c.Unreachable
			if j.StopAbove.Hosts > 0 && bad > j.StopAbove.Hosts || j.StopAbove.Percent > 0 && all > 0 && 100*float64(bad)/float64(all) > j.StopAbove.Percent {
				why = fmt.Sprintf("it has failed on %d hosts", bad)
			}
		})
	}
	r.mu.Lock()
	last, told := r.interrupted[q.ID]
	r.mu.Unlock()
	// A second interrupt ends the run at once, also where hosts are in the middle of a task.
	if why == "" || told && r.Now().Sub(last) < endWithin {
		return
	}
	if told || q.stop > 0 {
		_ = r.interruptOnce(q) // it may have ended
		return
	}
	if err := r.stop(ctx, q, EndedByServer+why+"."); err != nil {
		r.Log.Warn("A run cannot be interrupted, or the reason cannot be noted", "run", q.Run, "error", err)
		return
	}
	r.Access.Log(ctx, "run interrupted", q.Run, why)
}

// EndedByServer begins the text of a request whose run was interrupted since it took too
// long or failed on too many hosts. Where a person did so, there is another text.
const EndedByServer = "The server ended it: "

// endWithin is how long a run may take to end after it was interrupted.
const endWithin = time.Minute

// twiceWithin is how soon after the first a second click or press of Enter is no wish of its
// own.
const twiceWithin = 3 * time.Second

// interrupt does what Ctrl-C does on a terminal.
func (r *Runner) interrupt(q *Request) error {
	r.mu.Lock()
	own := r.children[q.ID]
	r.mu.Unlock()
	u, _ := r.Projects.User(q.Project) // without its user, a project has no runs
	if own != nil && u == nil {
		return own.process.Signal(os.Interrupt)
	}
	if own != nil {
		return u.Signal(own.process.Pid, syscall.SIGINT)
	}
	if q.Run == "" {
		return mistake("The process of this run is not known.")
	}
	pid, err := r.processOf(q)
	if err != nil {
		return err
	}
	return u.Signal(pid, syscall.SIGINT)
}

// processOf is the process of a run that an earlier server started.
func (r *Runner) processOf(q *Request) (int, error) {
	kind := "FLOCK"
	if r.History.Records().Started(q.Run) != nil { // an earlier server took that lock for the run
		kind = "POSIX"
	}
	return writerOf(r.History.Records().Path(q.Run), kind)
}

// errNobody is of a record that nobody writes.
var errNobody = errors.New("nobody writes this record any more")

// writerOf is the process that has a lock of a kind on a record: the run that writes it.
func writerOf(path, kind string) (int, error) {
	var st unix.Stat_t
	if err := unix.Stat(path, &st); err != nil {
		return 0, fmt.Errorf("finding the process of a run: %w", err)
	}
	want := fmt.Sprintf("%02x:%02x:%d", unix.Major(st.Dev), unix.Minor(st.Dev), st.Ino)
	locks, err := os.Open("/proc/locks")
	if err != nil {
		return 0, fmt.Errorf("finding the process of a run: %w", err)
	}
	defer locks.Close() //nolint:errcheck // only read
	for lines := bufio.NewScanner(locks); lines.Scan(); {
		f := strings.Fields(lines.Text()) // 1: FLOCK ADVISORY WRITE 123 08:01:456 0 EOF
		if len(f) > 5 && f[1] == kind && f[3] == "WRITE" && f[5] == want {
			if pid, err := strconv.Atoi(f[4]); err == nil && pid > 1 && pid != os.Getpid() {
				return pid, nil
			}
		}
	}
	return 0, errNobody
}
