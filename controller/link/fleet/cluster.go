package fleet

import (
	"context"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"time"

	"volant/wire/session"
)

// ClusterFile is the file with a Cluster in the state directory. Only servers that share a
// fleet write it.
const ClusterFile = "cluster.json"

// Cluster is what the runs of one server need from the others.
type Cluster struct {
	Vouchers []session.Voucher `json:"vouchers,omitempty"`
	Revoked  [][]byte          `json:"revoked,omitempty"` // keys of servers that were shut out
	// DigestKey makes the digests of variables in records the same on all servers.
	DigestKey []byte `json:"digest_key,omitempty"`
}

// ReadCluster reads the file of a state directory. Without a usable one, a controller has
// only its own enrolments.
func ReadCluster(stateDir string) (c Cluster) {
	if stateDir == "" {
		return c
	}
	if b, err := os.ReadFile(filepath.Join(stateDir, ClusterFile)); err != nil || json.Unmarshal(b, &c) != nil {
		return Cluster{}
	}
	return c
}

// PinsDir is the directory with a file for each pinned agent.
func PinsDir(stateDir string) string { return filepath.Join(stateDir, "pins") }

// SharedPin returns the text of a pin without what holds for this controller only, and the
// time of the SSH login that it comes from.
func SharedPin(text []byte) (shared []byte, enrolled time.Time, err error) {
	var p pin
	if err := json.Unmarshal(text, &p); err != nil {
		return nil, enrolled, err
	}
	p.Build, p.Way, p.Called = otherBuild, "", time.Time{}
	shared, err = json.Marshal(p)
	return shared, p.Enrolled, err
}

// fenced returns an error if the agent closed c because the run's lease has expired.
// Connecting again would not help.
func (l *hostLink) fenced(c *conn) error {
	closed, ok := errors.AsType[*session.ClosedError](session.Cause(c.quic))
	if !ok || closed.Code != session.CodeFenced {
		return nil
	}
	l.f.cfg.Lease.Refused()
	if l.f.cfg.Lease.Lost() {
		return context.Canceled
	}
	return &Unreachable{Host: l.name, Err: errors.New("the agent reports that the lease of this run has expired")}
}
