package harness

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"volant/internal/testkit/testwait"
)

// Server is a process of `volant serve`.
type Server struct {
	URL     string // without a trailing slash
	Process *os.Process
	Started time.Time // when the process started, before it was listening

	t       *testing.T
	logFile string
	ended   chan struct{}
	exitErr error // set before ended is closed
}

// ServerCommand returns `volant serve` of this build for a data directory.
func ServerCommand(dir string, args ...string) *exec.Cmd {
	return exec.Command(filepath.Join(os.Getenv("VOLANT_BIN"), "volant"), append([]string{"serve", "--dir", dir}, args...)...)
}

// ServerEnviron returns an environment that keeps a server's runs out of the real home directory.
func ServerEnviron(home string) []string {
	return append(os.Environ(), "HOME="+home, "XDG_CACHE_HOME=")
}

// ServerSQLite returns the data source name for reading the database in a data directory.
func ServerSQLite(dir string) string {
	return "file:" + filepath.Join(dir, "volant.db") + "?_pragma=busy_timeout(120000)&_pragma=query_only(1)"
}

// StartServer starts a server and waits until it listens. When the test ends, it stops the
// server and, if the test failed, logs the end of its output.
func StartServer(t *testing.T, cmd *exec.Cmd) *Server {
	t.Helper()
	log, err := os.Create(filepath.Join(OpenTempDir(t), "log"))
	if err != nil {
		t.Fatal(err)
	}
	cmd.Stdout, cmd.Stderr = log, log
	if err := errors.Join(cmd.Start(), log.Close()); err != nil {
		t.Fatal(err)
	}
	s := &Server{Process: cmd.Process, Started: time.Now(), t: t, logFile: log.Name(), ended: make(chan struct{})}
	go func() { // ends with the server
		s.exitErr = cmd.Wait()
		close(s.ended)
	}()
	t.Cleanup(func() {
		kill := time.AfterFunc(testwait.Timeout, func() { _ = s.Process.Kill() })
		defer kill.Stop()
		s.Stop(syscall.SIGTERM)
		if t.Failed() {
			text := s.Log()
			t.Logf("the output of %s ends with:\n%s", cmd, text[max(0, len(text)-5000):])
		}
	})
	s.URL = s.awaitOutput(`The pages are at (\S+)/\n`)
	return s
}

// FirstLink returns the path at which the first administrator chooses a password.
func (s *Server) FirstLink() string {
	s.t.Helper()
	return s.awaitOutput(`(/first/\S+)\n`)
}

// awaitOutput returns the first group of the pattern once the output matches it. It polls at a
// short, fixed interval because benchmarks measure the startup time.
func (s *Server) awaitOutput(pattern string) string {
	s.t.Helper()
	re := regexp.MustCompile(pattern)
	for deadline := time.Now().Add(testwait.Timeout); ; time.Sleep(5 * time.Millisecond) {
		last := s.Ended() || time.Now().After(deadline)
		if match := re.FindStringSubmatch(s.Log()); match != nil {
			return match[1]
		}
		if last {
			s.t.Fatalf("expected the server to print %#q", pattern)
		}
	}
}

// Log returns the standard output and standard error so far.
func (s *Server) Log() string {
	s.t.Helper()
	return s.readFile(s.logFile)
}

// Ended reports whether the process has ended.
func (s *Server) Ended() bool {
	select {
	case <-s.ended:
		return true
	default:
		return false
	}
}

// Stop sends a signal and waits for the process to end. Its runs continue.
func (s *Server) Stop(signal os.Signal) {
	_ = s.Process.Signal(signal) // it may have ended
	<-s.ended
}

// Wait waits for the process to end, and returns an error unless it exited with status 0.
func (s *Server) Wait() error {
	<-s.ended
	return s.exitErr
}

// CPUTime returns the CPU time of the server, and that of its runs that have ended.
func (s *Server) CPUTime() (server, runs time.Duration) {
	s.t.Helper()
	return CPUTime(s.t, s.Process.Pid)
}

// CPUTime returns the CPU time of a process, and that of its children that have ended.
func CPUTime(t testing.TB, pid int) (own, children time.Duration) {
	t.Helper()
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		t.Fatal(err)
	}
	stat := string(text)
	fields := strings.Fields(stat[strings.LastIndexByte(stat, ')')+1:])
	var user, system, childUser, childSystem time.Duration
	if _, err := fmt.Sscan(strings.Join(fields[11:15], " "), &user, &system, &childUser, &childSystem); err != nil {
		t.Fatal(err)
	}
	const tick = 10 * time.Millisecond
	return (user + system) * tick, (childUser + childSystem) * tick
}

// Memory returns the resident memory of the server in bytes.
func (s *Server) Memory() int64 {
	s.t.Helper()
	var size, resident int64
	if _, err := fmt.Sscan(s.readFile(fmt.Sprintf("/proc/%d/statm", s.Process.Pid)), &size, &resident); err != nil {
		s.t.Fatal(err)
	}
	return resident * int64(os.Getpagesize())
}

func (s *Server) readFile(path string) string {
	s.t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		s.t.Fatal(err)
	}
	return string(text)
}
