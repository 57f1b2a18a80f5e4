// Package promtest runs Prometheus for tests.
package promtest

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"

	"volant/internal/freeport"
	"volant/internal/testkit/testneed"
	"volant/internal/testkit/testwait"
)

// Server is a Prometheus on loopback. It keeps its address and its data when it is restarted.
type Server struct {
	Address string // host and port
	Dir     string // has prometheus.yml, web.yml, and the samples in data

	t   *testing.T
	cmd *exec.Cmd
}

// New prepares a server with the given prometheus.yml and web.yml, and stops it when the test ends.
func New(t *testing.T, config, web string) *Server {
	t.Helper()
	testneed.Programs(t, "prometheus", "promtool")
	s := &Server{Address: freeport.Address(t).String(), Dir: t.TempDir(), t: t}
	s.Write("prometheus.yml", config)
	s.Write("web.yml", web)
	t.Cleanup(s.Stop)
	return s
}

// Write writes a file in Dir.
func (s *Server) Write(name, text string) {
	s.t.Helper()
	if err := os.WriteFile(filepath.Join(s.Dir, name), []byte(text), 0o600); err != nil {
		s.t.Fatal(err)
	}
}

// Import stores samples with timestamps, in OpenMetrics format. Call it before Start.
func (s *Server) Import(samples string) {
	s.t.Helper()
	s.Write("samples", samples+"# EOF\n")
	cmd := exec.CommandContext(s.t.Context(), "promtool", "tsdb", "create-blocks-from", "openmetrics", "samples", "data")
	cmd.Dir = s.Dir
	if out, err := cmd.CombinedOutput(); err != nil {
		s.t.Fatalf("importing samples: %v\n%s", err, out)
	}
}

// Start starts the server and waits until it accepts queries.
func (s *Server) Start() {
	s.t.Helper()
	log, err := os.Create(filepath.Join(s.Dir, "log"))
	if err != nil {
		s.t.Fatal(err)
	}
	defer log.Close() //nolint:errcheck // only the child writes
	cmd := exec.CommandContext(s.t.Context(), "prometheus", "--config.file=prometheus.yml", "--web.config.file=web.yml",
		"--storage.tsdb.path=data", "--web.listen-address="+s.Address)
	cmd.Dir, cmd.Stdout, cmd.Stderr = s.Dir, log, log
	if err := cmd.Start(); err != nil {
		s.t.Fatal(err)
	}
	s.cmd = cmd
	var text []byte
	if !testwait.Poll(testwait.Timeout, func() bool {
		text, _ = os.ReadFile(log.Name()) // it is read again
		return bytes.Contains(text, []byte("Server is ready"))
	}) {
		s.t.Fatalf("expected Prometheus to start:\n%s", text)
	}
}

// Stop stops the server if it is running.
func (s *Server) Stop() {
	if s.cmd != nil {
		_ = s.cmd.Process.Signal(syscall.SIGTERM) // it may have ended
		_ = s.cmd.Wait()
		s.cmd = nil
	}
}
