package modules

import (
	"os"
	"testing"

	"volant/hostagent/modules/sandbox"
)

func TestMain(m *testing.M) { os.Exit(sandbox.Run(m, closePythonSide)) }
