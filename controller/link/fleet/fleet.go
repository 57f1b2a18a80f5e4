package fleet

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"

	"volant/bootstrap"
	"volant/controller/link/lease"
	"volant/controller/link/pool"
	"volant/internal/throttle"
	"volant/metrics"
	"volant/stage"
	"volant/wire"
	"volant/wire/outbound"
	"volant/wire/session"
)

// Defaults of Config.
const (
	defaultReconnect = 60 * time.Second
	defaultRefused   = 10 * time.Second
	defaultSilence   = 10 * time.Second
	defaultMaxSSH    = 32
	defaultMaxDials  = 64 // more only makes handshakes wait for each other
)

// Config is what a fleet is made of.
type Config struct {
	Key       ed25519.PrivateKey // the controller's identity
	Name      string             // who the controller is, for people: "user@machine"
	Version   string             // release of the controller
	StateDir  string             // [volant] state_dir: pins live in its directory "pins"
	Binaries  bootstrap.Binaries // agents to install
	Reconnect time.Duration      // how long a lost link is tried again; 0: 60 s, or 10 s while the host refuses connections
	Silence   time.Duration      // without a packet while sub-tasks run, before a link is dialled again; 0: 10 s
	MaxSSH    int                // SSH sessions at once; 0: 32
	MaxDials  int                // QUIC handshakes at once; 0: 64
	MaxResult uint64             // bytes of one result; 0: 64 MiB
	MaxFile   uint64             // bytes of one staged file; 0: no limit
	NoInstall bool               // see enrol.Request
	// Run and SessionKey name the session on every agent and seal what waits
	// there; zero: random ones. A run that is resumed has those it began with.
	Run        wire.RunID
	SessionKey []byte
	// Limit is the limit in the contexts of the run's sub-tasks; agents are installed within it. nil: none.
	Limit *rate.Limiter
	// Lease ties the run to one of several servers; nil for other runs.
	Lease *lease.Lease
	// Job identifies the run of a server's job; nil for other runs.
	Job *wire.JobRun
	// KeepBecome is how long a worker that needed a password may serve later runs.
	KeepBecome time.Duration
	// Pooling keeps connections between runs; nil: none are kept or used.
	Pooling *Pooling
	// NoFastPaths has each link confirmed by a login, and ssh asked about each host.
	NoFastPaths bool
	// Listener makes a fleet for Listen, whose links run no sub-tasks.
	Listener bool
	// AllowOlder permits links to agents that are older than Binaries. It is for the commands that
	// inspect and upgrade agents. Without it, such a link fails with an *OlderAgentError.
	AllowOlder bool
	// Dial logs in over SSH; nil: bootstrap.Dial.
	Dial func(ctx context.Context, o bootstrap.Options) (bootstrap.Session, error)
	// Local starts the local session and returns the controller's end of its
	// pipe; nil: there is none.
	Local func(ctx context.Context) (session.Conn, error)
	// Warn shows something to the user that is no error; nil: it is logged.
	Warn    func(text string)
	Metrics *metrics.Controller // nil measures nothing
	Log     *slog.Logger        // nil discards
}

// Fleet keeps the links of one run.
type Fleet struct {
	cfg      Config
	log      *slog.Logger
	run      wire.RunID
	key      [wire.SessionKeyLen]byte // seals results that wait on agents
	id       *session.Identity
	pins     pinStore
	choices  choices
	overload overload
	upgrades Upgrades
	many     atomic.Bool // see manyHosts
	shapes   wire.Shapes
	resets   resets
	ssh      *throttle.Places // of SSH logins
	reserved *throttle.Places // see reservedLogins
	dials    chan struct{}    // a token per QUIC handshake
	probes   chan struct{}    // a token per silent link that is probed
	opens    chan struct{}    // a token per link that is opened through the pool
	fetches  chan struct{}    // a token per file that is fetched within Config.Limit
	pool     *pool.Client     // nil without Config.Pooling
	blobs    *blobCache
	guesses  atomic.Pointer[guesses]
	// unanswered has a token per request that waits for its first answer; see pace.
	unanswered chan struct{}
	backlog    backlog      // who waits for dials, opens and unanswered
	hosts      atomic.Int32 // len(links)
	// Hosts of the batch, connections made, and those of them over UDP; see prepareHeap.
	expected, connected, overUDP atomic.Int64
	// shared: known_hosts and ssh_config are read once a run, not once a host
	shared *bootstrap.Shared
	// revoked are the keys of servers that were shut out. Every agent is told.
	revoked [][]byte
	// refusedFor replaces the window of a link whose host refuses connections; 0: nothing does.
	refusedFor time.Duration

	ctx    context.Context // ends with Close; links are built under it
	cancel context.CancelFunc
	wg     sync.WaitGroup

	spawning sync.Mutex // guards over; it is locked after a link's mu, so it cannot be the mu below
	over     bool       // Close waits for what was begun; nothing more begins

	mu        sync.Mutex // guards what follows; it is locked before a link's mu
	links     map[linkKey]*hostLink
	replaced  []*hostLink                  // links that never came up, and whose key another one has now
	endpoints map[string]*session.Endpoint // by network, udp4 and udp6
	sockets   map[string]*outbound.Client  // by path
	closed    bool
	fips      sync.Once // gives the warning about FIPS mode
	small     bool      // the warning about socket buffers was given
}

// largeFleet is from how many hosts on the packets of each link add up to more than large
// packets save.
const largeFleet = 100

func (f *Fleet) large() bool { return f.hosts.Load() >= largeFleet }

func (f *Fleet) warn(text string) {
	if f.cfg.Warn != nil {
		f.cfg.Warn(text)
		return
	}
	f.log.Warn(text)
}

// New makes a fleet without links. Close ends it.
func New(cfg Config) (*Fleet, error) {
	cluster := ReadCluster(cfg.StateDir)
	id, err := session.NewIdentity(cfg.Key, cluster.Vouchers...)
	if err != nil {
		return nil, err
	}
	var refusedFor time.Duration
	if cfg.Reconnect == 0 {
		cfg.Reconnect, refusedFor = defaultReconnect, defaultRefused
	}
	if cfg.Silence == 0 {
		cfg.Silence = defaultSilence
	}
	if cfg.MaxSSH == 0 {
		cfg.MaxSSH = defaultMaxSSH
	}
	if cfg.MaxDials == 0 {
		cfg.MaxDials = defaultMaxDials
	}
	if cfg.Log == nil {
		cfg.Log = slog.New(slog.DiscardHandler)
	}
	shared := new(bootstrap.Shared)
	if cfg.NoFastPaths {
		shared.AlwaysAsk()
	}
	if cfg.Dial == nil {
		cfg.Dial = func(ctx context.Context, o bootstrap.Options) (bootstrap.Session, error) {
			if o.Shared == nil {
				o.Shared = shared
			}
			return bootstrap.Dial(ctx, o)
		}
	}
	f := &Fleet{
		cfg: cfg, log: cfg.Log, run: wire.NewRunID(), id: id, pins: pinStore{dir: cfg.StateDir}, refusedFor: refusedFor,
		ssh: throttle.NewPlaces(cfg.MaxSSH), dials: make(chan struct{}, cfg.MaxDials), fetches: make(chan struct{}, maxFetches),
		blobs: newBlobCache(), shared: shared, links: map[linkKey]*hostLink{}, endpoints: map[string]*session.Endpoint{},
		sockets: map[string]*outbound.Client{}, revoked: cluster.Revoked, backlog: backlog{moved: make(chan struct{}, 1)},
	}
	f.unanswered, f.probes = make(chan struct{}, pacedPerProcessor*runtime.NumCPU()), make(chan struct{}, maxSuspects)
	f.reserved = throttle.NewPlaces(reservedLogins)
	f.upgrades.StateDir, f.upgrades.Release, f.upgrades.Warn = cfg.StateDir, cfg.Version, f.warn
	f.choices.exist.Store(f.pins.hasChoices())
	if cfg.Pooling != nil {
		f.pool, f.opens = pool.NewClient(pool.Config{StateDir: cfg.StateDir, Key: cfg.Key}), make(chan struct{}, opensPerProcessor*runtime.NumCPU())
	}
	if f.cfg.Run != (wire.RunID{}) {
		f.run = f.cfg.Run
	}
	if copy(f.key[:], f.cfg.SessionKey) == 0 {
		_, _ = rand.Read(f.key[:]) // never fails, see crypto/rand
	}
	f.ctx, f.cancel = context.WithCancel(throttle.With(context.Background(), cfg.Limit))
	if !cfg.Listener {
		f.wg.Go(f.watch)                            // ends with ctx
		f.wg.Go(func() { f.overload.watch(f.ctx) }) // likewise
	}
	return f, nil
}

// Link returns the link to t, connected. The first call for a target connects;
// later and concurrent ones share it. An error is *Unreachable, ErrAgentless, the context's,
// or a *wire.Fault for the become password.
func (f *Fleet) Link(ctx context.Context, t Target) (Link, error) {
	l := f.linkTo(ctx, &t)
	d, ok := l.build.(*dialer)
	if !ok { // only the local session has the empty key
		return f.Local(ctx)
	}
	if d.strayed.Swap(false) {
		f.shared.ForgetDestinations()
		l.requireLogin()
	}
	err := f.connectOrFallBack(ctx, l, d, &t)
	if trial := d.trial.Load(); trial != nil {
		err = d.finishTrial(ctx, l, trial, err)
	}
	if err != nil {
		return nil, err
	}
	return d.withExtras(ctx, l, &t), nil
}

// linkTo returns the link to t, which may not be connected.
func (f *Fleet) linkTo(ctx context.Context, t *Target) *hostLink {
	key, to := keyOf(ctx, f.shared, t)
	return f.link(key, t, func(l *hostLink) {
		l.build, l.name = &dialer{f: f, target: *t, key: key, to: to}, t.Name
		l.window = t.Reconnect
	})
}

// Local returns the link to the session inside this process.
func (f *Fleet) Local(ctx context.Context) (Link, error) {
	if f.cfg.Local == nil {
		return nil, &Unreachable{Host: "localhost", Err: errors.New("there is no local session")}
	}
	l := f.link(linkKey{}, nil, func(l *hostLink) { l.build, l.name = localBuilder{f: f}, "localhost" })
	if _, err := l.get(ctx, time.Now()); err != nil {
		return nil, err
	}
	return l, nil
}

func (f *Fleet) link(key linkKey, t *Target, set func(*hostLink)) *hostLink {
	f.mu.Lock()
	defer f.mu.Unlock()
	l := f.links[key]
	if l != nil && l.neverUp(t) {
		f.replaced, l = append(f.replaced, l), nil
		f.hosts.Add(-1)
	}
	if l == nil {
		l = &hostLink{f: f}
		set(l)
		if l.window == 0 {
			l.window, l.refusedFor = f.cfg.Reconnect, f.refusedFor
		}
		f.links[key] = l
		f.hosts.Add(1)
	}
	return l
}

// Close says Goodbye on every link, which ends the run's sessions, and closes
// everything. It waits two seconds at most for each agent.
func (f *Fleet) Close() error {
	f.mu.Lock()
	if f.closed {
		f.mu.Unlock()
		return nil
	}
	f.closed = true
	links := slices.Grow(f.replaced, len(f.links))
	for _, l := range f.links {
		links = append(links, l)
	}
	f.mu.Unlock()
	var bye sync.WaitGroup
	var keep []pool.Host // guarded by mu
	for _, l := range links {
		answered, _ := l.current().pace(f.ctx) // which has not ended
		bye.Go(func() {
			defer answered()
			if h, ok := l.forPool(len(links)); ok {
				f.mu.Lock()
				keep = append(keep, h)
				f.mu.Unlock()
			}
			l.goodbye()
		})
	}
	bye.Wait()
	f.closePool(keep)
	f.cancel()
	f.spawning.Lock()
	f.over = true
	f.spawning.Unlock()
	f.wg.Wait()
	for _, l := range links {
		bye.Go(l.build.end)
	}
	bye.Wait()
	f.mu.Lock()
	defer f.mu.Unlock()
	var errs []error
	for _, e := range f.endpoints {
		errs = append(errs, e.Close())
	}
	for _, s := range f.sockets {
		errs = append(errs, s.Close())
	}
	return errors.Join(errs...)
}

// errOver says that the fleet is closed.
var errOver = errors.New("the run has finished")

// spawn runs do in a goroutine that Close waits for, unless it waits already.
func (f *Fleet) spawn(do func()) bool {
	f.spawning.Lock()
	defer f.spawning.Unlock()
	if f.over {
		return false
	}
	f.wg.Go(do)
	return true
}

// endpoint is the process's socket for addresses of ip's family.
func (f *Fleet) endpoint(ip net.IP) (*session.Endpoint, error) {
	network := "udp6"
	if ip.To4() != nil {
		network = "udp4"
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.closed {
		return nil, errOver
	}
	if e := f.endpoints[network]; e != nil {
		return e, nil
	}
	udp, err := net.ListenUDP(network, nil)
	if err != nil {
		return nil, fmt.Errorf("opening a UDP socket: %w", err)
	}
	e := session.NewEndpoint(udp, f.id)
	f.endpoints[network] = e
	if n := e.BufferShortfall(); n > 0 {
		f.cfg.Metrics.BufferShortfall(n)
		if !f.small {
			f.log.Warn("The kernel limits the UDP receive buffer (net.core.rmem_max); large transfers are slower", "missing_bytes", n)
		}
		f.small = true
	}
	return e, nil
}

// countConnect counts an attempt to connect in the metrics. It is made for defer.
func (f *Fleet) countConnect(way string, begin time.Time, err *error) {
	outcome := "ok"
	if *err != nil {
		outcome = "failed"
	}
	f.cfg.Metrics.Connected(way, outcome, time.Since(begin))
}

// acquire takes a token, bounded by ctx.
func acquire(ctx context.Context, tokens chan struct{}) (release func(), err error) {
	select {
	case tokens <- struct{}{}:
		return func() { <-tokens }, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// acquireBehindTransfers is acquire for tokens that transfers hold: the wait does not count toward timeouts.
func acquireBehindTransfers(ctx context.Context, tokens chan struct{}) (release func(), err error) {
	defer throttle.Pause(ctx)()
	return acquire(ctx, tokens)
}

// Opener reads blobs named in manifests, and manifests themselves.
type Opener = stage.Opener
