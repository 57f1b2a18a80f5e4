package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"

	"volant/controller/pool"
)

// maxPoolConfig bounds what the pool reads of its standard input.
const maxPoolConfig = 64 << 10

// poolMain is the process that keeps connections between runs. A run starts it, with the
// controller's key on standard input.
func poolMain(ctx context.Context, p *process, _ []string) error {
	var cfg pool.Config
	if err := json.NewDecoder(io.LimitReader(p.stdin, maxPoolConfig)).Decode(&cfg); err != nil {
		return fmt.Errorf("reading the settings of the connection pool: %w", err)
	}
	defer collect()()
	return pool.Serve(ctx, cfg, p.getenv, func() { _, _ = fmt.Fprintln(os.Stdout) })
}
