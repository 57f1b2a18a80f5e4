// Package diff holds the differential tests: Volant against ansible-core, and fast paths on against off.
package diff

import (
	"testing"

	"volant/e2e/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }
