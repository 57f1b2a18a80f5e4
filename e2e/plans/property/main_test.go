// Package property tests volant plan and volant apply with generated plays.
package property

import (
	"testing"

	"volant/e2e/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
