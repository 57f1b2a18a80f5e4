// Package agent tests the agent on a host: its lifecycle, recovery from failures, keys, sessions and removal.
package agent

import (
	"testing"

	"volant/e2e/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }
