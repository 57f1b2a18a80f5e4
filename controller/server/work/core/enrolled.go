package core

import (
	"context"
	"crypto/sha256"
	"crypto/subtle"
	"fmt"
	"sync"

	"volant/controller/server/model"
	"volant/controller/server/storage/memo"
	"volant/controller/server/storage/store"
)

// enrolledCopy has all enrolled hosts, on a server that has needed them. Seen, Remaining and
// Release are not kept up to date.
type enrolledCopy struct {
	mu      sync.Mutex
	version store.EnrolledVersion
	byName  map[string]model.EnrolledHost
	digest  [sha256.Size]byte // the XOR of the digests of each name with its key
}

// update reads the hosts that have changed. c.mu is held.
func (c *enrolledCopy) update(ctx context.Context, db *store.DB) error {
	changes, err := db.EnrolledChanges(store.Untracked(ctx), c.version)
	if err != nil {
		return fmt.Errorf("reading the enrolled hosts: %w", err)
	}

	if changes.Complete {
		c.byName = make(map[string]model.EnrolledHost, len(changes.Hosts))
		clear(c.digest[:])
	}
	for _, h := range changes.Removed {
		c.remove(h.Name)
	}
	for _, h := range changes.Hosts {
		c.remove(h.Name)
		c.byName[h.Name] = h
		c.toggle(h)
	}
	c.version = changes.Version
	return nil
}

func (c *enrolledCopy) remove(name string) {
	if h, known := c.byName[name]; known {
		delete(c.byName, name)
		c.toggle(h)
	}
}

// toggle adds a host to the digest, or takes it out again.
func (c *enrolledCopy) toggle(h model.EnrolledHost) {
	own := sha256.Sum256(append([]byte(h.Name), h.Agent...))
	subtle.XORBytes(c.digest[:], c.digest[:], own[:])
}

// EnrolledDigest differs once a host has enrolled or was removed, also under the same name.
func (e *Env) EnrolledDigest(ctx context.Context) ([sha256.Size]byte, error) {
	e.enrolled.mu.Lock()
	defer e.enrolled.mu.Unlock()
	err := e.enrolled.update(ctx, e.DB)
	return e.enrolled.digest, err
}

// EnrolledIn returns the hosts that volant.enrolled has in a project, by name. Unless names is nil,
// it returns only those. Their Seen, Remaining and Release may be outdated. It does not depend on
// the caller's permissions.
func (e *Env) EnrolledIn(ctx context.Context, project string, names []string) (map[string]model.EnrolledHost, error) {
	// The table would also count as changed whenever a host is seen.
	if _, err := memo.Depend(ctx, e.DB.EnrolledVersion); err != nil {
		return nil, err
	}

	hosts := map[string]model.EnrolledHost{}
	restricted := e.Settings.Current().Projects[project].Access != nil
	add := func(h model.EnrolledHost) {
		isShared := h.Project == "" && !restricted
		if (h.Project == project || isShared) && !h.ByRun {
			hosts[h.Name] = h
		}
	}
	if names != nil {
		named, err := e.DB.EnrolledHostsNamed(store.Untracked(model.Unrestricted(ctx)), names)
		for _, h := range named {
			add(h)
		}
		return hosts, err
	}

	e.enrolled.mu.Lock()
	defer e.enrolled.mu.Unlock()
	if err := e.enrolled.update(ctx, e.DB); err != nil {
		return nil, err
	}
	for _, h := range e.enrolled.byName {
		add(h)
	}
	return hosts, nil
}
