package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"

	"volant/controller/cli"
	"volant/controller/engine/run"
	"volant/controller/link/pool"
	"volant/internal/heap"
)

// maxPoolConfig bounds what the pool reads of its standard input.
const maxPoolConfig = 64 << 10

// poolMain is the process that keeps connections between runs. A run starts it, with the
// controller's key on standard input.
func poolMain(ctx context.Context, p *cli.Process, args []string) error {
	if len(args) > 0 {
		return &cli.Exit{Code: run.CodeUsage, Err: errors.New("volant pool is an internal command that keeps connections open between runs; to configure it, use the keep_connections setting")}
	}
	var cfg pool.Config
	if err := json.NewDecoder(io.LimitReader(p.Stdin, maxPoolConfig)).Decode(&cfg); err != nil {
		return fmt.Errorf("reading the settings of the connection pool: %w", err)
	}
	defer heap.Steer()()
	return pool.Serve(ctx, cfg, p.Getenv, func() { _, _ = fmt.Fprintln(os.Stdout) })
}
