package server

import (
	"context"
	"crypto/ed25519"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"volant/controller/link/fleet"
	"volant/controller/server/model"
	"volant/controller/server/relay"
	"volant/controller/server/storage/osuser"
	"volant/controller/server/storage/secrets"
	"volant/controller/server/storage/store"
	"volant/internal/atomicfile"
	"volant/internal/keyfile"
	"volant/internal/panics"
	"volant/internal/wait"
	"volant/wire/session"
)

// relayKey is the file with the key that identifies the relay to agents.
const relayKey = "relay.key"

// RelayKey returns the key that identifies the relay of a data directory to agents.
func RelayKey(dir string) (ed25519.PrivateKey, error) {
	return keyfile.Load(filepath.Join(dir, relayKey))
}

// newRelay creates the relay, if the settings enable it.
func (s *Server) newRelay(ctx context.Context) error {
	if s.Settings.Relay.Listen == "" {
		return nil
	}
	key, err := s.cluster.RelayKey(ctx, filepath.Join(s.Dir, relayKey))
	if err != nil {
		return err
	}
	id, err := session.NewIdentity(key)
	if err != nil {
		return err
	}
	hosts := relay.NewHosts(s.db, s.Log)
	hosts.Changed = func() { s.db.Notify(callersTopic) }
	hosts.Projects, hosts.Reserved = s.projects, s.services.Remote.ReservedNames
	hosts.Admitter = relay.NewAdmitter(s.Settings.Relay.Admit, s.Dir, secrets.New(s.Dir, s.Settings, s.Environ).Environ(), s.Log)
	s.writeInventories(ctx, hosts)
	s.services.Executor.RefreshEnrolled = s.refreshInventories
	access := &relay.Access{Settings: s.Settings, User: s.projectUser, Keys: s.controllerKeys}
	web := &relay.Web{Hosts: hosts, Agents: s.Agents, Address: s.Settings.Relay.Address, Identity: id, Log: s.Log, Access: access}
	if err := s.writeCall(ctx, hosts, id.Public()); err != nil {
		return err
	}
	s.relay = relay.New(relay.Options{Identity: id, Hosts: hosts, Address: s.Settings.Relay.Address, Web: web.Handler(), Log: s.Log, Access: access})
	if s.db.Shared() {
		s.relay.Peers = &relay.Peers{Addresses: s.cluster.Relays, Token: hex.EncodeToString(s.cluster.Sealer.Derive("relay peers"))}
	}
	return nil
}

// callersTopic is notified when enrolled hosts are added, changed or removed, on any server.
const callersTopic = "callers"

const (
	// pollHosts is how soon a change is noticed that comes without a notification, as from the
	// command line.
	pollHosts = time.Second
	// announceRest lets the hosts that enroll at once share an announcement, which wakes all loops.
	announceRest = 250 * time.Millisecond
)

// nextPoll waits for a notification or for pollHosts, and reports whether there was one.
func nextPoll(ctx context.Context, notifications <-chan struct{}) bool {
	select {
	case <-notifications:
		return true
	case <-time.After(pollHosts):
	case <-ctx.Done():
	}
	return false
}

// announceEnrolled tells the parts of the server when enrolled hosts have changed, until ctx ends.
// It signals outdated for the inventories.
func (s *Server) announceEnrolled(ctx context.Context, outdated chan<- struct{}) {
	changed, stop := s.db.Listen(callersTopic)
	defer stop()
	var announced store.EnrolledVersion
	for ; ctx.Err() == nil; nextPoll(ctx, changed) {
		version, err := s.db.EnrolledVersion(ctx)
		if err != nil || version == announced { // the heartbeat reports a database that fails
			continue
		}
		announced = version
		s.relay.Recheck()
		wait.Signal(outdated)
		s.announceInventories()
		wait.Sleep(ctx, announceRest)
	}
}

// nameLeftAgents names the departures of agents that runs have installed, until ctx ends.
func (s *Server) nameLeftAgents(ctx context.Context) {
	left, stop := s.db.Listen(relay.LeftTopic)
	defer stop()
	var named time.Time
	for notified := true; ctx.Err() == nil; notified = nextPoll(ctx, left) {
		routed := s.routedHostsChanged()
		if !notified && routed.Equal(named) {
			continue
		}
		named = routed
		if err := s.relay.NameLeftAgents(ctx, s.routedHosts); err != nil && ctx.Err() == nil {
			s.Log.Warn("Finding the names of hosts that have left failed", "error", err)
		}
		wait.Sleep(ctx, announceRest)
	}
}

// put writes a file for the runs of a user.
func put(u *osuser.User, path string, text []byte) error {
	return u.Do(func() error {
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			return err
		}
		return atomicfile.Replace(path, text, 0o600)
	})
}

// writeCall writes what agents need to connect to the relay, for runs that install them over SSH.
func (s *Server) writeCall(ctx context.Context, hosts *relay.Hosts, key ed25519.PublicKey) error {
	call := relay.Join{Addresses: []string{s.Settings.Relay.Address}, Relay: key}
	var had relay.Join
	if text, err := os.ReadFile(filepath.Join(s.Dir, fleet.CallFile)); err == nil && json.Unmarshal(text, &had) == nil {
		good, err := hosts.ValidLink(ctx, had.Token)
		if err != nil {
			return err
		}
		if good {
			call.Token = had.Token
		}
	}
	if call.Token == "" {
		var err error
		if call.Token, err = hosts.Enroll(ctx, &model.Enrollment{Hosts: relay.MostHosts, Expires: time.Now().Add(relay.LongestTime), Who: model.EnrolledByRuns}); err != nil {
			return err
		}
	}
	text, err := json.Marshal(call)
	if err != nil {
		return err
	}
	for dir, u := range s.projects.StateDirs() {
		if err := put(u, filepath.Join(dir, fleet.CallFile), text); err != nil {
			return fmt.Errorf("writing the relay address file: %w", err)
		}
	}
	return nil
}

// connected returns the connected enrolled hosts, and when each connected.
func (s *Server) connected() map[string]time.Time {
	if s.relay == nil {
		return nil
	}
	return s.relay.Names()
}

// serveRelay accepts connections from agents until ctx ends.
func (s *Server) serveRelay(ctx context.Context) error {
	if s.relay == nil {
		<-ctx.Done()
		return nil
	}
	address := s.Settings.Relay.Listen
	host, port, err := net.SplitHostPort(address)
	n, nerr := strconv.Atoi(port)
	ip := net.ParseIP(host)
	if err != nil || nerr != nil || n < 0 || n > 65535 || host != "" && ip == nil {
		return fmt.Errorf("relay.listen: %q is not an address with a port, such as 0.0.0.0:8441", address)
	}
	udp, err := net.ListenUDP("udp", &net.UDPAddr{IP: ip, Port: n})
	if err != nil {
		return fmt.Errorf("opening the relay port: %w", err)
	}
	tcp, err := net.ListenTCP("tcp", &net.TCPAddr{IP: ip, Port: udp.LocalAddr().(*net.UDPAddr).Port})
	if err != nil {
		return errors.Join(fmt.Errorf("opening the relay port: %w", err), udp.Close())
	}
	var local []*net.UnixListener
	for dir, u := range s.projects.StateDirs() {
		err = errors.Join(err, u.Do(func() error {
			l, err := relay.ListenRuns(filepath.Join(dir, fleet.RelaySocket))
			if err == nil {
				local = append(local, l)
			}
			return err
		}))
	}
	if err != nil {
		for _, l := range local {
			err = errors.Join(err, l.Close())
		}
		return errors.Join(err, udp.Close(), tcp.Close())
	}
	ctx, cancel := context.WithCancel(ctx) // also where serving fails
	defer cancel()
	outdated := make(chan struct{}, 1)
	keeping := panics.Group{Log: s.Log} // its loops end with ctx
	keeping.Loop(ctx, func(ctx context.Context) { s.announceEnrolled(ctx, outdated) })
	keeping.Loop(ctx, func(ctx context.Context) { s.keepInventories(ctx, outdated) })
	keeping.Loop(ctx, s.nameLeftAgents)
	err = s.relay.Serve(ctx, udp, tcp, local...)
	cancel()
	keeping.Wait()
	return err
}
