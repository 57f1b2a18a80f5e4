package native

import (
	"os"
	"testing"

	"volant/hostagent/modules/sandbox"
)

func TestMain(m *testing.M) { os.Exit(sandbox.Run(m)) }

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
