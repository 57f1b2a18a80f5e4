// Package untrusted tests that a managed host cannot make the controller read, write, run or render anything.
package untrusted

import (
	"testing"

	"volant/e2e/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }
