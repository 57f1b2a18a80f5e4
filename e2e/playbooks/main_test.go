// Package playbooks tests whole runs: the playbook language, bad input, settings and run records.
package playbooks

import (
	"testing"

	"volant/e2e/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }
