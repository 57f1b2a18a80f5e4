package dispatch

import (
	"errors"
	"log"
	"os"
	"testing"

	"volant/controller/report/record"
	"volant/internal/testkit/sample"
)

// Tests run in simulated time with storetest.Simulate. The exceptions wait for a real process, or
// need PostgreSQL for several servers.
func TestMain(m *testing.M) {
	if err := initCompression(); err != nil {
		log.Fatal(err)
	}
	m.Run()
}

// initCompression writes and reads a record. The shared compressors create channels on first use,
// and a channel that is created in simulated time works only in that test.
func initCompression() error {
	dir, err := os.MkdirTemp("", "dispatch")
	if err != nil {
		return err
	}

	id, err := sample.Write(dir, sample.Run{Hosts: []string{"web1"}})
	if err == nil {
		_, err = record.Dir(dir).Read(id)
	}
	return errors.Join(err, os.RemoveAll(dir))
}
