// Package upgrade tests the current programs with the data, agents and packages of released versions.
package upgrade

import (
	"testing"

	"volant/e2e/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }
