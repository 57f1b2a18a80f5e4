package pool

import (
	"bufio"
	"context"
	"crypto/ed25519"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"volant/wire/outbound"
	"volant/wire/session"
)

// socket is where the pool of a controller listens. The number is the version of its protocol.
func socket(cfg Config) string {
	return filepath.Join(cfg.StateDir, fmt.Sprintf("pool1-%x.sock", cfg.Key.Public().(ed25519.PublicKey)[:6]))
}

// Client is a run's connection to the pool.
type Client struct {
	cfg   Config
	local outbound.Client
	found bool
}

// NewClient makes a client. It connects when it is first used.
func NewClient(cfg Config) *Client {
	c := &Client{cfg: cfg, local: outbound.Client{Socket: socket(cfg)}}
	_, err := os.Stat(c.local.Socket)
	c.found = err == nil
	return c
}

// Found reports whether a pool seemed to run when the client was made.
func (c *Client) Found() bool { return c.found }

// Open returns a link to an agent. Where the pool has no connection to it, the link ends before
// its first stream. After the link is closed, released is closed when the agent has seen that, or
// within a second.
func (c *Client) Open(ctx context.Context, id ID, agent ed25519.PublicKey) (link session.Conn, released <-chan struct{}, err error) {
	s, err := c.local.Open(ctx)
	if err == nil {
		_, err = s.Write(id[:])
	}
	if err != nil {
		return nil, nil, err
	}
	return session.ControllerMux(outbound.Channel{Stream: s}, agent, "pool", 0), s.Context().Done(), nil
}

// Add has the pool connect to hosts, and does not wait for that. Where there is no pool, start
// starts its process and returns when that is ready.
func (c *Client) Add(ctx context.Context, hosts []Host, start func(context.Context, Config) error) error {
	s, err := c.local.Open(ctx)
	if err != nil {
		if err = start(ctx, c.cfg); err == nil {
			s, err = c.local.Open(ctx)
		}
	}
	if err != nil {
		return fmt.Errorf("starting the connection pool: %w", err)
	}
	defer context.AfterFunc(ctx, s.Reset)()
	w := bufio.NewWriter(s)
	_, err = w.Write(adding[:])
	for i := 0; i < len(hosts) && err == nil; i++ {
		err = json.NewEncoder(w).Encode(&hosts[i])
	}
	if err = errors.Join(err, w.Flush(), s.Close()); err != nil {
		return fmt.Errorf("writing to the connection pool: %w", err)
	}
	_, _ = io.Copy(io.Discard, s) // the pool resets the stream when it has read all
	return ctx.Err()
}

// Close ends the links.
func (c *Client) Close() error { return c.local.Close() }
