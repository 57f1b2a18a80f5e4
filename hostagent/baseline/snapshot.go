package baseline

import (
	"context"
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/fxamacker/cbor/v2"

	"volant/hostagent/baseline/sites"
	"volant/hostagent/undo/system"
)

const (
	// format begins the text of a snapshot. Records of runs store that text.
	format = "1:"
	// maxText bounds it, in bytes.
	maxText = 256 << 10
)

// Snapshot is what works on a host at one time.
type Snapshot struct {
	Boot      string        `cbor:"1,keyasint"`
	Monotonic time.Duration `cbor:"2,keyasint"`
	// Time is in Unix microseconds. It only counts after a boot, since a change may set the clock.
	Time     int64     `cbor:"3,keyasint"`
	Services []service `cbor:"4,keyasint,omitempty"`
	// Sites are digests of the URLs that answered, whose names may be private.
	Sites []uint64 `cbor:"5,keyasint,omitempty"`

	// Crashing are the units that systemd keeps restarting after errors, and Disabled those that
	// run but that a boot would not start. They are not part of the text.
	Crashing, Disabled []string `cbor:"-"`
}

// service is a unit, or a listening daemon without one.
type service struct {
	Name  string   `cbor:"1,keyasint"`
	State state    `cbor:"2,keyasint,omitempty"`
	TCP   []uint16 `cbor:"3,keyasint,omitempty"`
	UDP   []uint16 `cbor:"4,keyasint,omitempty"`
	// Ephemeral are TCP ports whose numbers the kernel may have chosen.
	Ephemeral []uint16 `cbor:"5,keyasint,omitempty"`
	// Wanted and Generated are those of system.Unit.
	Wanted    bool `cbor:"6,keyasint,omitempty"`
	Generated bool `cbor:"7,keyasint,omitempty"`
}

// state is how a service behaved. Snapshots store the numbers.
type state uint8

const (
	running   state = iota
	done            // it is active without a process, as one is that has loaded a firewall
	cycling         // it exits with 0 and is restarted, as a worker does
	crashing        // it keeps crashing
	failed          // it ended with an error
	unmanaged       // it runs without a unit
)

func (s *service) wasBroken() bool { return s.State == failed || s.State == crashing }

func (s *service) ports() (ports []system.Port) {
	for _, n := range s.TCP {
		ports = append(ports, system.Port{Number: n})
	}
	for _, n := range s.UDP {
		ports = append(ports, system.Port{Number: n, UDP: true})
	}
	for _, n := range s.Ephemeral {
		ports = append(ports, system.Port{Number: n, Ephemeral: true})
	}
	return ports
}

func (s *service) setPorts(ports []system.Port) {
	for _, p := range ports {
		switch {
		case p.Ephemeral && s.State == unmanaged: // it may be a user's agent or tunnel
		case p.Ephemeral:
			s.Ephemeral = append(s.Ephemeral, p.Number)
		case p.UDP:
			s.UDP = append(s.UDP, p.Number)
		default:
			s.TCP = append(s.TCP, p.Number)
		}
	}
}

// Take notes what works. It sends requests to the host's web sites only if withSites is true.
func Take(ctx context.Context, withSites bool) (*Snapshot, error) {
	return thisHost().take(ctx, withSites)
}

func (h *host) take(ctx context.Context, withSites bool) (*Snapshot, error) {
	units, err := h.units(ctx)
	if err != nil {
		return nil, fmt.Errorf("reading the services: %w", err)
	}

	// What has changed while the units were read is not the change's doing.
	s := &Snapshot{Boot: h.boot(), Monotonic: h.monotonic(), Time: time.Now().UnixMicro()}
	units, _ = h.addPorts(units)
	for _, u := range units {
		state, counts := h.stateOf(ctx, &u)
		noted := service{Name: u.Name, State: state, Wanted: u.Unit.Wanted, Generated: u.Unit.Generated}
		noted.setPorts(u.Ports)
		if !counts || (u.Unmanaged && len(noted.ports()) == 0) {
			continue
		}

		s.Services = append(s.Services, noted)
		if state == crashing {
			s.Crashing = append(s.Crashing, shownName(u.Name))
		}
		if state == running && !u.Temporary && !mayIdle(&u) && !u.Unit.Wanted && !u.Unit.Static {
			s.Disabled = append(s.Disabled, shownName(u.Name))
		}
	}

	if withSites {
		for _, site := range sites.Working(ctx, h.sites(namesOfRunning(units))) {
			s.Sites = append(s.Sites, digest(site))
		}
	}
	return s, ctx.Err()
}

// stateOf returns how a service behaves, and whether a snapshot has it.
func (h *host) stateOf(ctx context.Context, u *system.ServiceStatus) (s state, counts bool) {
	switch {
	case u.Unmanaged:
		return unmanaged, true
	case u.Temporary && !u.Unit.Supervised:
		return 0, false
	case u.Condition == system.ServiceFailed:
		return failed, true
	case u.HasEnded():
		return 0, false
	case system.IsTrigger(u.Name):
		return running, u.Up() && u.Unit.Wanted
	}

	if u.Unit.Restarts > 0 || u.Condition == system.ServiceCrashed {
		if s := habitOf(u, h.starts(ctx, u.Name)); s != running {
			return s, true
		}
	}
	if !u.Unit.Resident && len(u.Ports) == 0 {
		return done, u.Up()
	}
	return running, u.Up()
}

// mayIdle reports whether a service may exit because it is started again when it is needed.
func mayIdle(u *system.ServiceStatus) bool { return u.OnDemand && !u.Unit.Permanent }

func namesOfRunning(units []system.ServiceStatus) (names []string) {
	for _, u := range units {
		if u.Up() {
			names = append(names, u.Name)
		}
	}
	return names
}

// shownName returns the name of a service for users.
func shownName(name string) string {
	if strings.HasSuffix(name, system.ProcessSuffix) || system.IsTrigger(name) {
		return name
	}
	return name + ".service"
}

func digest(site sites.Site) uint64 {
	sum := sha256.Sum256([]byte(site.URL()))
	return binary.BigEndian.Uint64(sum[:])
}

// find returns the entry of a unit under any of its names, or nil.
func (s *Snapshot) find(u *system.ServiceStatus) *service {
	if i := slices.IndexFunc(s.Services, func(v service) bool { return u.Is(v.Name) }); i >= 0 {
		return &s.Services[i]
	}
	return nil
}

// Text returns the snapshot in the form that Parse reads.
func (s *Snapshot) Text() (string, error) {
	data, err := cbor.Marshal(s)
	if err != nil {
		return "", fmt.Errorf("encoding the baseline: %w", err)
	}
	text := format + base64.RawURLEncoding.EncodeToString(data)
	if len(text) > maxText {
		return "", fmt.Errorf("the baseline of %d services has more than %d KiB", len(s.Services), maxText>>10)
	}
	return text, nil
}

// Parse reads what Text returned.
func Parse(text string) (*Snapshot, error) {
	encoded, known := strings.CutPrefix(text, format)
	if !known || len(text) > maxText {
		return nil, errors.New("it is not a baseline that this agent can read")
	}

	s := &Snapshot{}
	data, err := base64.RawURLEncoding.DecodeString(encoded)
	if err == nil {
		err = cbor.Unmarshal(data, s)
	}
	if err != nil {
		return nil, fmt.Errorf("the baseline is damaged: %w", err)
	}

	// Package system runs a service whose name is a path as an init script.
	isPath := func(v service) bool {
		return v.State != unmanaged && (v.Name == "" || strings.Contains(strings.TrimPrefix(v.Name, "user/"), "/"))
	}
	if s.Time == 0 || slices.ContainsFunc(s.Services, isPath) {
		return nil, errors.New("the baseline is damaged")
	}
	return s, nil
}
