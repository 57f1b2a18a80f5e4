package run

import (
	"context"
	"errors"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"

	"volant/controller/engine/task"
	"volant/controller/link/fleet"
	"volant/controller/project/config"
	"volant/controller/project/usererr"
	"volant/internal/jobenv"
	"volant/internal/py/value"
	"volant/internal/throttle"
	"volant/wire/session"
)

// links are the connections of a run to agents, and to the one in this process.
type links struct {
	fleet *fleet.Fleet
	limit *rate.Limiter  // nil: transfers are not limited
	local sync.WaitGroup // the local session
	tmp   string         // directory of the local session, removed at the end

	reused uint32      // how many runs had these links before
	lost   atomic.Bool // a host was waited for in vain
}

var _ task.Transports = (*links)(nil)

// connect prepares the links of a run whose playbooks are in dir; each is made when it is needed. The
// journal identifies the run.
func (p *Project) connect(dir string, j *Journal) (*links, error) {
	t := &links{}
	key, err := p.Identity()
	if err != nil {
		return nil, err
	}
	cfg := fleet.Config{
		Key: key, Name: ControllerName(), Version: p.Release, StateDir: p.StateDir(), Binaries: p.Agents,
		MaxResult: uint64(max(0, p.Config.Int("VOLANT_MAX_RESULT"))),
		Metrics:   p.Metrics, Log: p.debugLog(), Lease: p.Lease, NoFastPaths: !p.fastPaths(),
		Warn:  func(text string) { p.tell().Warning(errors.New(text)) },
		Local: func(context.Context) (session.Conn, error) { return t.session(p, dir) },
	}
	if p.Config.IsSet("VOLANT_RECONNECT") {
		cfg.Reconnect = time.Duration(p.Config.Int("VOLANT_RECONNECT")) * time.Second
	}
	if cfg.Pooling, err = p.pooling(); err != nil {
		return nil, err
	}
	if cfg.KeepBecome, err = parseKeepBecome(p.Config.String("VOLANT_KEEP_BECOME")); err != nil {
		return nil, err
	}
	if t.limit, err = TransferLimit(p.Config); err != nil {
		return nil, err
	}
	cfg.Limit = t.limit
	if cfg.Job, err = p.jobRun(); err != nil {
		return nil, err
	}
	_, cfg.NoInstall = p.Getenv(jobenv.NoInstall)
	cfg.NoInstall = cfg.NoInstall || p.BuildsImage
	if !p.fastPaths() {
		cfg.KeepBecome = 0
	}
	if j.header != nil {
		cfg.Run, cfg.SessionKey = j.header.Run, j.header.SessionKey
	}
	t.fleet, err = fleet.New(cfg)
	return t, err
}

// TransferLimit returns a limiter for max_transfer_rate, or nil if there is no limit.
func TransferLimit(c *config.Config) (*rate.Limiter, error) {
	text := c.String("VOLANT_MAX_TRANSFER_RATE")
	n, ok := config.ParseRate(text)
	if !ok {
		return nil, usererr.New(usererr.Options, value.Pos{}, "max_transfer_rate is %q. It must be %s.", text, config.RateSyntax)
	}
	return throttle.New(n), nil
}

// Local implements execute.Transports.
func (t *links) Local(ctx context.Context) (task.Transport, error) {
	return t.forRun(t.fleet.Local(ctx))
}

// Remote implements execute.Transports.
func (t *links) Remote(ctx context.Context, target fleet.Target) (task.Transport, error) {
	begin := time.Now()
	l, err := t.fleet.Link(ctx, target)
	if err != nil && time.Since(begin) > target.SSH.Timeout {
		t.lost.Store(true)
	}
	return t.forRun(l, err)
}

// Reset implements execute.Transports.
func (t *links) Reset(ctx context.Context, target fleet.Target) { t.fleet.Reset(ctx, target) }

// Close disconnects from every agent.
func (t *links) Close() {
	_ = t.fleet.Close()
	t.local.Wait()
	if t.tmp != "" {
		_ = os.RemoveAll(t.tmp)
	}
}
