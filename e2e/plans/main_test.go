// Package plans tests volant plan and volant apply.
package plans

import (
	"testing"

	"volant/e2e/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }
