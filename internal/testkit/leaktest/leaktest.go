// Package leaktest fails the tests of a package if they leave a goroutine behind.
package leaktest

import (
	"fmt"
	"os"
	"testing"
	"time"

	"go.uber.org/goleak"

	"volant/internal/testkit/testwait"
)

// patience is how long goroutines may take to end; a busy machine needs a while.
const patience = testwait.Timeout

// Main is a TestMain. It ends the process, with an error where tests failed or
// goroutines do not end.
func Main(m *testing.M) {
	code := m.Run()
	err := goleak.Find()
	for end := time.Now().Add(patience); err != nil && time.Now().Before(end); {
		err = goleak.Find()
	}
	if code == 0 && err != nil {
		fmt.Fprintln(os.Stderr, "goroutines left behind:", err)
		code = 1
	}
	os.Exit(code)
}
