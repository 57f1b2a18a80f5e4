// Package ssh tests how the controller reaches hosts: bootstrap, SSH configuration, loss of access and the pool.
package ssh

import (
	"testing"

	"volant/e2e/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }
