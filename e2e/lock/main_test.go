// Package lock tests volant.lock on the command line, with real pip, ansible-galaxy and git.
package lock

import (
	"testing"

	"volant/e2e/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }
