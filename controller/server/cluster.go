package server

import (
	"context"
	"fmt"
	"net"
	"os"
	"strings"

	"volant/controller/server/cluster"
	"volant/controller/server/setup/settings"
	"volant/controller/server/storage/secrets"
)

// Sealer returns the sealer for the values that the server of a data directory shares with other servers.
func Sealer(dir string, set *settings.Settings) (*cluster.Sealer, error) {
	secret, err := secrets.NewSealed(dir, set).Derive("volant servers")
	if err != nil {
		return nil, err
	}
	return cluster.NewSealer(secret)
}

// join registers this server among those that share the database.
func (s *Server) join(ctx context.Context) (err error) {
	machine, _ := os.Hostname()                        // its id tells servers apart in any case
	_, port, _ := net.SplitHostPort(s.Settings.Listen) // Listen reports a wrong address
	c := cluster.Config{
		DB: s.db, Dir: s.Dir, Name: machine + ":" + port, Release: s.Release, Slots: s.Settings.Current().RunsAtOnce, Log: s.Log,
		StateDirs: s.projects.StateDirs(), Projects: s.projects.Runnable(), Revoked: func() { s.services.Remote.SpreadRevocations() },
	}
	if s.db.Shared() {
		if c.Sealer, err = Sealer(s.Dir, s.Settings); err != nil {
			return err
		}
		if c.Relay, err = s.peerAddress(ctx); err != nil {
			return err
		}
	}
	s.cluster = cluster.New(c)
	err = s.cluster.Join(ctx)
	s.projects.Server = s.cluster.ID
	return err
}

// peerAddress is where other servers reach this one's relay. For a relay that listens on all
// addresses, the default is the one that PostgreSQL sees, or the machine's name if PostgreSQL is
// on this machine.
func (s *Server) peerAddress(ctx context.Context) (string, error) {
	r := s.Settings.Relay
	if r.Listen == "" || r.PeerAddress != "" {
		return r.PeerAddress, nil
	}
	host, port, _ := net.SplitHostPort(r.Listen) // serveRelay reports a wrong address
	if host != "" && !net.ParseIP(host).IsUnspecified() {
		return r.Listen, nil
	}
	host, err := s.db.ClientAddress(ctx)
	if err == nil && (host == "" || net.ParseIP(host).IsLoopback()) {
		host, err = os.Hostname()
	}
	if err != nil {
		return "", fmt.Errorf("determining the address of this server (set relay.peer_address to specify it): %w", err)
	}
	return net.JoinHostPort(host, port), nil
}

// serversByState counts servers for the metrics, and the runs of this one.
func (s *Server) serversByState(ctx context.Context) (byState map[string]int, ownRuns int, err error) {
	list, err := s.db.Servers(ctx)
	label := strings.NewReplacer("evicted", "shut out").Replace // users' alerts select this value
	byState = map[string]int{}
	for _, state := range cluster.States {
		byState[label(state)] = 0
	}
	for _, o := range list {
		byState[label(o.State)]++
	}
	return byState, cluster.ByID(list, s.cluster.ID).Runs, err
}
