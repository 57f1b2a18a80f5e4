// Package property tests undo with random plays. As root it runs in namespaces of its own, where
// it can mount small file systems.
package property

import (
	"os"
	"testing"

	"volant/e2e/harness"
	"volant/hostagent/modules/sandbox"
)

func TestMain(m *testing.M) { os.Exit(sandbox.Run(m, harness.RemoveBuilt)) }
