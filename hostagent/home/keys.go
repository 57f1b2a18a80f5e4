package home

import (
	"crypto/ed25519"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"time"

	"volant/hostagent/access"
	"volant/internal/filelock"
)

// DefaultLease is how long a controller is served after its last SSH login.
const DefaultLease = 30 * 24 * time.Hour

// Controller is a controller that the agent serves until its lease expires.
type Controller struct {
	Key     ed25519.PublicKey `json:"key"`
	Name    string            `json:"name,omitempty"`
	Renewed time.Time         `json:"renewed"` // last login over SSH
	Expires time.Time         `json:"expires"`
	// Login is what allowed that login; nil if an agent of an earlier release recorded the
	// entry.
	Login *access.Login `json:"login,omitempty"`
	// Local is set for a controller that was enrolled on the host itself, by volant-agent
	// install. It needs no SSH access.
	Local bool `json:"local,omitempty"`
	// Confined is set if the controller stayed inside SSH at its last login, and needs no port.
	Confined bool `json:"confined,omitempty"`
	// Added is the time of the first login. If it is zero, Renewed takes its place.
	Added time.Time `json:"added,omitzero"`
	// Lasting is set once the key has been used lastingAfter or more after its first login.
	Lasting bool `json:"lasting,omitempty"`
}

func (h Home) readControllers() ([]Controller, error) {
	b, err := os.ReadFile(h.Path("keys"))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("reading the controllers' keys: %w", err)
	}
	var list []Controller
	if err := json.Unmarshal(b, &list); err != nil {
		return nil, fmt.Errorf("reading the controllers' keys: %w", err)
	}
	return list, nil
}

// changeControllers rewrites the list under a lock, so that concurrent enrollments keep each
// other's entries.
func (h Home) changeControllers(change func([]Controller) []Controller) error {
	lock, err := os.OpenFile(h.Path("keys.lock"), os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return fmt.Errorf("locking the controllers' keys: %w", err)
	}
	defer lock.Close() //nolint:errcheck // it is only locked
	if err := filelock.Lock(lock); err != nil {
		return fmt.Errorf("locking the controllers' keys: %w", err)
	}
	list, err := h.readControllers()
	if err != nil {
		list = nil // damaged: controllers enroll again over SSH
	}
	b, err := json.MarshalIndent(change(list), "", "  ")
	if err != nil {
		return fmt.Errorf("writing the controllers' keys: %w", err)
	}
	return writeFile(h.Path("keys"), b)
}

// Grant allows the controller for ttl from now, replacing an earlier lease. It fills in the times of c.
func (h Home) Grant(c Controller, ttl time.Duration) error {
	if ttl <= 0 {
		ttl = DefaultLease
	}
	now := time.Now().UTC().Truncate(time.Second)
	c.Added, c.Renewed, c.Expires = now, now, now.Add(ttl)
	return h.changeControllers(func(list []Controller) []Controller {
		i := indexOfKey(list, c.Key)
		if i < 0 {
			return append(makeRoom(list, now), c)
		}
		c.Added, c.Lasting = list[i].firstLogin(), list[i].Lasting
		list[i] = c
		return withoutExpired(list, now)
	})
}

func indexOfKey(list []Controller, key ed25519.PublicKey) int {
	return slices.IndexFunc(list, func(c Controller) bool { return c.Key.Equal(key) })
}

// Revoke removes the controllers for which match is true, and no longer calls their servers.
func (h Home) Revoke(match func(Controller) bool) error { return h.revoke(match, nil) }

// revoke also prevents vouchers from admitting the removed keys and those in gone.
func (h Home) revoke(match func(Controller) bool, gone []ed25519.PublicKey) error {
	var failed error
	err := h.changeControllers(func(list []Controller) []Controller {
		out := []Controller{}
		for _, c := range list {
			if match(c) {
				gone = append(gone, c.Key)
			} else {
				out = append(out, c)
			}
		}
		failed = errors.Join(h.endCalls(match), h.addRevoked(gone)) // a call would renew the lease
		return out
	})
	return errors.Join(err, failed)
}

// Controllers lists the keys and their leases.
func (h Home) Controllers() ([]Controller, error) { return h.readControllers() }
