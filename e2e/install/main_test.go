// Package install tests installation, the first run, and the commands and example units of the manual.
package install

import (
	"testing"

	"volant/e2e/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }
