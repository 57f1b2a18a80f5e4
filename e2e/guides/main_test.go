// Package guides runs the console blocks of the guides in docs and compares the output that they show.
package guides

import (
	"flag"
	"testing"

	"volant/e2e/harness"
)

var update = flag.Bool("update", false, "write the real output into the guides where it differs")

func TestMain(m *testing.M) { harness.Main(m) }
