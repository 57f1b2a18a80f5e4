// Package extensions tests Python plugins and modules, and the tools that start ansible-playbook.
package extensions

import (
	"testing"

	"volant/e2e/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }
