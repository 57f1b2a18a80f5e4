package model

import "time"

// Server is one of the servers that share a database.
type Server struct {
	ID       string
	Name     string
	State    string
	Release  string
	KeyID    string // equal on servers that have the same encryption key
	Runs     int    // the number of runs in progress on the server
	Slots    int
	Hosts    int       // the number of hosts in these runs, estimated from earlier runs
	Started  time.Time // when the server last joined
	Seen     time.Time
	Draining bool // whether the server is drained and starts no runs

	Place   string // boot ID and directory, which tell a copy from a restart
	Lease   int64  // its fencing number
	Expired int64  // the highest fencing number that has expired
	Evicted bool
	Silence time.Duration // since its last heartbeat, by the database's clock
}

const (
	// HeartbeatInterval is how often a server renews its lease.
	HeartbeatInterval = time.Second
	// LeaseTimeout is how long a server may send no heartbeat. Jitter does not cost a whole interval.
	LeaseTimeout = 7*time.Second - HeartbeatInterval/10
)

// HasLease reports whether the server's lease has not been expired.
func (s Server) HasLease() bool { return s.Expired < s.Lease }

// Up reports whether the server holds a lease and sends heartbeats.
func (s Server) Up() bool { return s.HasLease() && s.Silence < LeaseTimeout }

// Responsive reports whether the server has missed no heartbeat.
func (s Server) Responsive() bool { return s.Silence < 2*HeartbeatInterval }

// TakesRuns reports whether the server would start another run now.
func (s Server) TakesRuns() bool { return s.Up() && s.Responsive() && !s.Draining && s.Runs < s.Slots }

// CurrentState computes the value of State.
func (s Server) CurrentState() string {
	switch {
	case s.Evicted:
		return "evicted"
	case !s.Up():
		return "down"
	case s.Draining && s.Runs > 0:
		return "draining"
	case s.Draining:
		return "drained"
	}
	return "up"
}

// ReloadStatus is the result of a server's last attempt to reload server.yml.
type ReloadStatus struct {
	Error   string // why the file is not in effect; "" if it is
	Restart string // the changed keys that require a restart, separated by commas
}

// ReleaseHeader is the header of the API's responses that has the server's release number.
const ReleaseHeader = "Volant-Release"
