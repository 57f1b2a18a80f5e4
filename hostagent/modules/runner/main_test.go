package runner

import (
	"context"
	"log/slog"
	"os"
	"testing"

	"volant/hostagent/modules/sandbox"
)

// TestMain also lets the test binary serve as the process of a background job.
func TestMain(m *testing.M) {
	if len(os.Args) > 1 && os.Args[1] == "job" {
		if err := RunJob(context.Background(), os.Stdin, os.Stdout, slog.New(slog.DiscardHandler)); err != nil {
			os.Exit(1)
		}
		os.Exit(0)
	}
	os.Exit(sandbox.Run(m))
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
