// Package worktest runs the services of a server in a test, for the packages in
// controller/server/work and controller/server/status. It imports them, so only their external
// test packages can use it.
//
// The services and the database are real, but no loop runs: the test makes each pass. The process
// of a run exits at once, and the test writes its record. Most helpers concern the job site of the
// project infra. There are three levels:
//
//   - A [Server] has the services, the users and the project.
//   - A [Rig] also makes passes until nothing changes, and ends plans, waves and undos.
//   - [Releases] is a rig whose project is in git.
//
// Tests run in simulated time with storetest.Simulate. The exceptions wait for a real process, or
// need PostgreSQL for several servers. A helper that only one package needs belongs in its tests.
package worktest

import (
	"errors"
	"log"
	"os"
	"testing"

	"volant/controller/report/record"
	"volant/controller/server/work/dispatch"
	"volant/internal/testkit/sample"
)

// Server has the services of one server, whose loops do not run.
type Server struct{ *dispatch.Services }

// Main is the TestMain of a package that uses a Server.
func Main(m *testing.M) {
	if err := initCompression(); err != nil {
		log.Fatal(err)
	}
	m.Run()
}

// initCompression writes and reads a record. The shared compressors create channels on first use,
// and a channel that is created in simulated time works only in that test.
func initCompression() error {
	dir, err := os.MkdirTemp("", "worktest")
	if err != nil {
		return err
	}

	id, err := sample.Write(dir, sample.Run{Hosts: []string{"web1"}})
	if err == nil {
		_, err = record.Dir(dir).Read(id)
	}
	return errors.Join(err, os.RemoveAll(dir))
}
