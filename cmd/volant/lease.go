package main

import (
	"context"
	"encoding/json"
	"errors"
	"os"

	"volant/controller/link/lease"
)

// inheritedLease is the lease that a server has granted this run; nil for none. It calls stop
// when the lease is lost. Programs that the run starts do not inherit it.
func inheritedLease(ctx context.Context, stop func()) (*lease.Lease, error) {
	text := os.Getenv(lease.Variable)
	if text == "" {
		return nil, nil
	}
	_ = os.Unsetenv(lease.Variable) // cannot fail with this name
	var g lease.Grant
	if err := json.Unmarshal([]byte(text), &g); err != nil || g.File < 3 {
		return nil, errors.New(lease.Variable + " does not contain a valid lease; only volant serve sets this variable")
	}
	l := lease.New(g.Fence, os.NewFile(uintptr(g.File), "lease"), stop)
	go l.Watch(ctx) // ends with ctx
	return l, nil
}
