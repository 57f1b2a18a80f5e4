package task

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"maps"
	"math"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"volant/controller/change/plan"
	"volant/controller/change/versions"
	"volant/controller/link/fleet"
	"volant/controller/link/reach"
	"volant/internal/py/value"
	"volant/internal/transaction"
	"volant/wire"
)

// Packages is what the runs of one command share about the tasks of apt and dnf: a plan, or the
// checks and the run of an apply. It is safe for concurrent use.
type Packages struct {
	// Handover and Versions are nil unless a server gives the same versions to all hosts.
	Handover *versions.Handover
	Versions *versions.Set

	id        string
	project   plan.Project
	downloads chan struct{} // has an entry for each host that downloads

	mu          sync.Mutex // guards what follows
	agents      map[string]*packageAgent
	unavailable map[string]string // by host: why its download failed
	downloaded  map[string]bool
}

// packageAgent is the process that runs the package tasks of one user on one host.
type packageAgent struct {
	host     string
	target   reach.Target
	platform string
	hasStore bool
}

// NewPackages returns the state of a command. At most downloads hosts download at once. handover
// may be nil.
func NewPackages(project plan.Project, downloads int, handover *versions.Handover) *Packages {
	p := &Packages{
		Handover: handover, id: rand.Text(), project: project, downloads: make(chan struct{}, downloads),
		agents: map[string]*packageAgent{}, unavailable: map[string]string{}, downloaded: map[string]bool{},
	}
	if handover != nil {
		p.Versions = versions.NewSet(handover.Known)
	}
	return p
}

// inRollout reports whether downloads outlast the command.
func (p *Packages) inRollout() bool { return p.Handover != nil && p.Handover.Rollout != "" }

// store returns the name of a host's store. Several hosts may be the same machine.
func (p *Packages) store(host string) string {
	prefix := p.id
	if p.inRollout() {
		prefix = p.Handover.Rollout
	}
	return fmt.Sprintf("%s-%.4x", prefix, sha256.Sum256([]byte(host)))
}

// admitDownload waits until a host may download the packages of a request, if it has any.
func (p *Packages) admitDownload(ctx context.Context, r *transaction.Request) (release func(), err error) {
	if len(r.Changes) == 0 {
		return func() {}, nil
	}
	select {
	case p.downloads <- struct{}{}:
		return func() { <-p.downloads }, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// Downloads returns the hosts whose download has succeeded, and the reasons of those where it has
// failed.
func (p *Packages) Downloads() (succeeded map[string]bool, failed map[string]string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return maps.Clone(p.downloaded), maps.Clone(p.unavailable)
}

func (p *Packages) noteDownload(host, problem string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if problem == "" {
		p.downloaded[host] = true
	} else if p.unavailable[host] == "" {
		p.unavailable[host] = problem
	}
}

// HasStores reports whether Release has work. p may be nil.
func (p *Packages) HasStores() bool {
	if p == nil {
		return false
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.ContainsFunc(slices.Collect(maps.Values(p.agents)), func(a *packageAgent) bool { return a.hasStore })
}

// Bounds of Release.
const (
	releaseWithin   = 20 * time.Second
	releasesAtOnce  = 256
	releaseTaskStep = math.MaxUint32
)

// Release removes the stores that the command has used, also after ctx has ended. In a rollout, the
// downloads stay unless done says that no wave needs them again. A store that is not reached
// expires. No task may be running.
func (p *Packages) Release(ctx context.Context, links Transports, done bool) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), releaseWithin*time.Duration(1+len(p.agents)/releasesAtOnce))
	defer cancel()
	var group errgroup.Group
	group.SetLimit(releasesAtOnce)
	var n uint32
	for _, a := range p.agents {
		if !a.hasStore {
			continue
		}
		a.hasStore = false
		n++
		req := storesRequest(value.DictOf("release", p.store(a.host), "only_lists", p.inRollout() && !done))
		req.Task.ID = wire.TaskID{Host: a.host, Step: releaseTaskStep, N: n}
		req.Task.Become = a.target.Become
		group.Go(func() error { return a.send(ctx, links, req) }) // ends with ctx
	}
	_ = group.Wait() // see above
}

func (a *packageAgent) send(ctx context.Context, links Transports, req *fleet.Request) (err error) {
	var link Transport
	if a.target.Local {
		link, err = links.Local(ctx)
	} else {
		link, err = links.Remote(ctx, a.target.Fleet)
	}
	if err == nil {
		_, err = link.Run(ctx, req)
	}
	return err
}

// storesRequest returns a sub-task of transaction.Module. It changes nothing that undo or a plan
// is about, so it counts as a check.
func storesRequest(args *value.Dict) *fleet.Request {
	return &fleet.Request{Task: wire.Task{
		Module: transaction.Module, Native: true, Check: true, Args: wire.Dict{Dict: args}, Options: wire.Dict{Dict: value.DictOf("no_log", true)},
	}}
}
