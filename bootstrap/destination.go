package bootstrap

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"volant/bootstrap/sshconfig"
)

// Destination is where a login leads once ssh_config and the arguments of ssh are applied.
type Destination struct {
	// Route distinguishes logins with the same Host, Port and User that lead to different machines
	// or accounts. It is "" if those three identify the destination.
	Route string
	// HostName is the name or address that is connected to.
	HostName string
	// Opaque is set if a user's program chooses the machine, or if the configuration is invalid.
	// The destination is then known only after a login.
	Opaque bool
	// ConfinedBy names a keyword that a link over UDP would bypass, such as ProxyJump; "" for none.
	ConfinedBy string
}

const (
	// recheckAfter bounds how long the hosts of one task share one check of the files.
	recheckAfter = 10 * time.Millisecond
	maxAsking    = 16 // ssh programs at a time
)

// destinations remembers where logins lead, for as long as ssh_config is unchanged.
type destinations struct {
	mu       sync.Mutex // guards what follows, and the entries
	files    *sshconfig.Snapshot
	known    map[loginKey]*destinationEntry
	unrouted map[loginKey]bool // by the arguments alone; see sshconfig.Answer.Unrouted
	check    uint64            // counts the checks of the files
	checked  time.Time
	asking   chan struct{} // a token per ssh program
}

// loginKey holds the fields of Options that can change the destination.
type loginKey struct {
	host, user, args, common, extra, executable string
	port                                        int
}

type destinationEntry struct {
	Destination
	check uint64 // the check of the files that it was last used with
}

// Destination returns where a login with these options leads now. It is called for every task of
// every host. The hosts of a task share one check of the files; a host's next task checks them
// again.
func (s *Shared) Destination(ctx context.Context, o Options) Destination {
	if len(o.Command) > 0 {
		return Destination{Route: digest(slices.Concat(o.Command, o.Kubectl.identity())), HostName: o.Host, Opaque: true}
	}
	ds, key := &s.destinations, loginKey{o.Host, o.User, o.SSHArgs, o.CommonArgs, o.ExtraArgs, o.Executable, o.Port}
	ds.mu.Lock()
	e := ds.known[key]
	if e != nil && e.check == ds.check || time.Since(ds.checked) > recheckAfter {
		ds.check, ds.checked = ds.check+1, time.Now()
		if ds.files != nil && !ds.files.Current() {
			ds.files = nil
		}
	}
	if ds.files == nil {
		ds.files, ds.known, e = new(sshconfig.Snapshot), map[loginKey]*destinationEntry{}, nil
		ds.unrouted = map[loginKey]bool{}
	}
	if e == nil && !s.config.Uncached && ds.isUnrouted(o) {
		e = &destinationEntry{Destination: Destination{HostName: strings.ToLower(o.Host)}}
		ds.known[key] = e
	}
	if e != nil {
		e.check = ds.check
		ds.mu.Unlock()
		return e.Destination
	}
	if ds.asking == nil {
		ds.asking = make(chan struct{}, maxAsking)
	}
	files, known, check := ds.files, ds.known, ds.check
	ds.mu.Unlock()

	o.Shared = s
	d, err := followRoute(o, 0, func(o Options) (*sshconfig.Answer, error) { return s.routing(ctx, files, o) })
	if err != nil { // the login reports it
		return Destination{Route: digest([]string{o.SSHArgs, o.CommonArgs, o.ExtraArgs, o.Executable}), HostName: o.Host, Opaque: true}
	}
	ds.mu.Lock()
	defer ds.mu.Unlock()
	known[key] = &destinationEntry{d, check}
	return d
}

// isUnrouted reports whether all hosts with the arguments of o are reached as they are named,
// which spares a large fleet one reading per host. The caller holds mu.
func (ds *destinations) isUnrouted(o Options) bool {
	key := loginKey{args: o.SSHArgs, common: o.CommonArgs, extra: o.ExtraArgs, executable: o.Executable}
	unrouted, ok := ds.unrouted[key]
	if !ok {
		anyHost := o
		anyHost.Host, anyHost.Port, anyHost.User = "host", 0, ""
		if q, err := question(anyHost); err == nil && !otherProgram(o) {
			a, err := ds.files.Read(q)
			unrouted = err == nil && a.Unrouted()
		}
		ds.unrouted[key] = unrouted
	}
	return unrouted && !strings.Contains(o.Host, "@")
}

// ForgetDestinations causes the commands and name lookups of ssh_config to be evaluated again.
func (s *Shared) ForgetDestinations() {
	s.destinations.mu.Lock()
	defer s.destinations.mu.Unlock()
	s.destinations.files = nil
}

// AlwaysAsk makes s query the ssh program for each host. Call it before the first use.
func (s *Shared) AlwaysAsk() { s.config.Uncached = true }

// routing answers from the files where they alone decide the route, and asks ssh otherwise.
func (s *Shared) routing(ctx context.Context, files *sshconfig.Snapshot, o Options) (*sshconfig.Answer, error) {
	q, err := question(o)
	if err != nil {
		return nil, err
	}
	if a, err := files.Read(q); err == nil && a.RouteKnown() && !s.config.Uncached {
		return a, nil
	}
	select {
	case s.destinations.asking <- struct{}{}:
		defer func() { <-s.destinations.asking }()
		return answer(ctx, o)
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// followRoute follows a login through its jump hosts.
func followRoute(o Options, depth int, ask func(Options) (*sshconfig.Answer, error)) (Destination, error) {
	a, err := ask(o)
	if err != nil {
		return Destination{}, err
	}
	if err := refusedKeyword(o, a); err != nil {
		return Destination{}, err
	}
	var via *Destination
	if jumps := a.First("proxyjump"); jumps != "" && jumps != "none" {
		if depth >= maxJumps {
			return Destination{}, errors.New("too many jump hosts")
		}
		s, err := settle(o, a)
		if err != nil {
			return Destination{}, err
		}
		hop, err := jumpOptions(o, strings.Split(s.proxyJump, ","))
		if err != nil {
			return Destination{}, err
		}
		d, err := followRoute(hop, depth+1, ask)
		if err != nil {
			return Destination{}, err
		}
		via = &d
	}
	return destinationOf(o, a, via), nil
}

// destinationOf is the destination of one login. via is that of its jump host, nil for none.
func destinationOf(o Options, a *sshconfig.Answer, via *Destination) Destination {
	d := Destination{HostName: a.First("hostname"), ConfinedBy: a.Confining()}
	var differs []string
	for _, keyword := range sshconfig.Routing() {
		v, usual := a.First(keyword), "none"
		switch keyword {
		case "hostname":
			v, usual = strings.ToLower(v), strings.ToLower(o.Host)
		case "port":
			usual = strconv.Itoa(cmp.Or(o.Port, 22))
		case "user":
			usual = cmp.Or(o.User, o.LocalUser, v)
		case "addressfamily":
			if v == "any" { // ssh prints this default and the built-in parser does not
				v = ""
			}
		case "proxyjump":
			v = ""
			if via != nil {
				v, d.Opaque = via.Route, via.Opaque
			}
		case "proxycommand":
			d.Opaque = d.Opaque || v != "" && v != usual
		}
		if v != "" && (v != usual || o.jump) { // nothing else names a jump host
			differs = append(differs, keyword, v)
		}
	}
	// A host with a LocalCommand must not share the link of an alias that has none.
	if k := sshconfig.Lookup(d.ConfinedBy); d.ConfinedBy != "" && (k == nil || !k.Routes) {
		differs = append(differs, d.ConfinedBy)
	}
	if otherProgram(o) {
		d.ConfinedBy = "ansible_ssh_executable"
		d.Opaque, differs = true, append(differs, o.Executable, o.SSHArgs, o.CommonArgs, o.ExtraArgs)
	}
	if differs != nil {
		d.Route = digest(differs)
	}
	return d
}

// digest hashes words that may hold secrets.
func digest(words []string) string {
	sum := sha256.Sum256([]byte(strings.Join(words, "\x00")))
	return hex.EncodeToString(sum[:16])
}
