package scaling_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"time"
)

// A quantity is something that a phase uses.
type quantity int

// The quantities before serversMemory add up over time. The others are levels.
const (
	serversCPU quantity = iota // with their runs, in seconds
	serveCPU                   // without them
	postgresCPU
	simulatorCPU
	transactions
	writingTransactions
	rowsRead
	serversMemory // in bytes
	postgresMemory
	simulatorMemory
	databaseSize
	quantities
)

func (q quantity) isLevel() bool { return q >= serversMemory }

type usage [quantities]float64

// measurement is what one phase used. Its levels are peaks.
type measurement struct {
	usage
	wall time.Duration
}

const (
	sampleEvery = 500 * time.Millisecond
	// settleTime follows each phase. Work that a phase leaves behind counts too, and PostgreSQL
	// publishes the counts of a busy connection only once a second.
	settleTime = 3 * time.Second
)

// process is a line of /proc/PID/stat.
type process struct {
	pid, parent   int
	own, children float64 // CPU seconds; children are those that it has waited for
}

// processes has the running processes by their parent.
type processes map[int][]process

func listProcesses() (byPID map[int]process, byParent processes) {
	byPID, byParent = map[int]process{}, processes{}
	files, _ := filepath.Glob("/proc/[0-9]*/stat") // the pattern is valid
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil { // it has ended
			continue
		}
		stat := string(text)
		fields := strings.Fields(stat[strings.LastIndexByte(stat, ')')+1:])
		const tick = 0.01
		p := process{
			pid: int(number(strings.Fields(stat), 0)), parent: int(number(fields, 1)),
			own: tick * (number(fields, 11) + number(fields, 12)), children: tick * (number(fields, 13) + number(fields, 14)),
		}
		byPID[p.pid], byParent[p.parent] = p, append(byParent[p.parent], p)
	}
	return byPID, byParent
}

// number returns a field of a file in /proc, or 0 if the process has ended and the file is empty.
func number(fields []string, i int) float64 {
	if i >= len(fields) {
		return 0
	}
	n, _ := strconv.ParseFloat(fields[i], 64) // the kernel wrote it
	return n
}

// sum returns the CPU time and the memory of a process and its descendants.
func (all processes) sum(p process, memoryOf func(pid int) float64) (cpu, memory float64) {
	cpu, memory = p.own+p.children, memoryOf(p.pid)
	for _, child := range all[p.pid] {
		childCPU, childMemory := all.sum(child, memoryOf)
		cpu, memory = cpu+childCPU, memory+childMemory
	}
	return cpu, memory
}

// anonymousMemory leaves out the program's file, which a server shares with its runs.
func anonymousMemory(pid int) float64 {
	text, _ := os.ReadFile(fmt.Sprintf("/proc/%d/statm", pid)) // it may have ended
	fields := strings.Fields(string(text))
	return (number(fields, 1) - number(fields, 2)) * float64(os.Getpagesize())
}

// proportionalMemory counts PostgreSQL's shared buffers once. It is too slow for large processes.
func proportionalMemory(pid int) float64 {
	text, _ := os.ReadFile(fmt.Sprintf("/proc/%d/smaps_rollup", pid)) // it may have ended
	_, rest, _ := strings.Cut(string(text), "\nPss:")
	return number(strings.Fields(rest), 0) * 1024
}

// meter follows the processes of a site.
type meter struct {
	site *site

	mu     sync.Mutex    // guards what follows, and the site's servers while one starts
	latest map[int]usage // by the first process of a machine; a dead machine keeps its CPU time
	peak   usage
}

// sample returns the CPU time so far, and the highest memory since the phase began.
func (m *meter) sample() usage {
	m.mu.Lock()
	defer m.mu.Unlock()
	byPID, all := listProcesses()
	var now usage
	for _, n := range m.site.servers {
		first, running := byPID[n.Process.Pid]
		if !running || len(all[first.pid]) == 0 {
			continue
		}
		var machine usage
		cpu, memory := all.sum(first, anonymousMemory)
		machine[serversCPU] = cpu
		for _, child := range all[first.pid] {
			if isServe(child.pid) {
				machine[serveCPU] = child.own
			}
		}
		m.latest[first.pid] = machine
		now[serversMemory] += memory
	}
	for _, machine := range m.latest {
		now[serversCPU] += machine[serversCPU]
		now[serveCPU] += machine[serveCPU]
	}
	now[postgresCPU], now[postgresMemory] = all.sum(byPID[m.site.postmaster], proportionalMemory)
	now[simulatorCPU], now[simulatorMemory] = all.sum(byPID[m.site.simulator.Pid], anonymousMemory)
	for q := serversMemory; q < quantities; q++ {
		m.peak[q] = max(m.peak[q], now[q])
		now[q] = m.peak[q]
	}
	return now
}

// isServe tells a server from the orphans of its runs, such as a connection pool.
func isServe(pid int) bool {
	text, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", pid)) // it may have ended
	return strings.Contains(string(text), "\x00serve\x00--dir\x00")
}

// exclusively runs a function that kills or starts a server, after a last sample.
func (m *meter) exclusively(change func()) {
	m.sample()
	m.mu.Lock()
	defer m.mu.Unlock()
	change()
}

// read is sample with the database's counters. Only a transaction that writes takes an ID.
func (m *meter) read() usage {
	now, s := m.sample(), m.site
	must(s.t, s.statistics.QueryRow(`SELECT xact_commit + xact_rollback, pg_snapshot_xmax(pg_current_snapshot())::text::bigint,
		tup_returned, pg_database_size(datid) FROM pg_stat_database WHERE datname = $1`, s.database).
		Scan(&now[transactions], &now[writingTransactions], &now[rowsRead], &now[databaseSize]))
	return now
}

// measure runs a phase.
func (m *meter) measure(phase func()) measurement {
	_, err := m.site.statistics.Exec("SELECT pg_stat_statements_reset()")
	must(m.site.t, err)
	m.peak = usage{}
	before, begun := m.read(), time.Now()
	done := make(chan struct{})
	var sampling sync.WaitGroup
	defer sampling.Wait()
	defer close(done)
	sampling.Go(func() { // ends with done
		for {
			select {
			case <-time.After(sampleEvery):
				m.sample()
			case <-done:
				return
			}
		}
	})
	phase()
	result := measurement{wall: time.Since(begun)}
	time.Sleep(settleTime) // part of the measured interval
	result.usage = m.read()
	for q := range serversMemory {
		result.usage[q] -= before[q]
	}
	return result
}

// saveStatements writes the statements that took PostgreSQL the most time in the latest phase.
func (s *site) saveStatements(phase string) {
	var text string
	must(s.t, s.statistics.QueryRow(`SELECT coalesce(string_agg(line, E'\n'), '') FROM (
		SELECT format('%s ms, %s calls, %s rows, %s blocks: %s', round(total_exec_time), calls, rows,
			shared_blks_hit + shared_blks_read, left(regexp_replace(query, '\s+', ' ', 'g'), 400)) AS line
		FROM pg_stat_statements JOIN pg_database d ON d.oid = dbid WHERE datname = $1
		ORDER BY total_exec_time DESC LIMIT 100) AS slowest`, s.database).Scan(&text))
	s.write(s.profiles("statements"), phase+".txt", text+"\n")
}
