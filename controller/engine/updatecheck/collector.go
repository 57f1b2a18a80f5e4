// Package updatecheck asks the hosts of a run about their updates after its last task, and writes
// the answers to its record. It uses the logins of the run's own tasks, and becomes root only where
// one of them has.
package updatecheck

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"volant/controller/inspect/ask"
	"volant/controller/link/fleet"
	"volant/controller/report/record"
	"volant/internal/masking"
	"volant/internal/py/value"
	"volant/internal/transaction"
	"volant/internal/updates"
	"volant/stage"
	"volant/wire"
)

// Bounds of collecting.
const (
	hostsAtOnce = 256
	allTimeout  = 15 * time.Minute
)

// Collector remembers how a run has reached its hosts. It is safe for concurrent use.
type Collector struct {
	write  func(record.Line)
	masker *masking.Masker

	mu         sync.Mutex // guards the fields below
	logins     map[string]login
	upgradable map[string][]transaction.Change // the upgrades that a plan has found, by host
	skippedAt  map[string]time.Time            // when a check first skipped a refresh, by host
}

// login is a way to run a module on a host. It implements ask.Host.
type login struct {
	link   fleet.Link   // nil if the host has become unreachable
	become *wire.Become // nil for the login user
	root   bool
}

// New returns a Collector, and tells the record that answers will follow. allHosts is
// record.Updates.AllHosts.
func New(write func(record.Line), masker *masking.Masker, allHosts bool) *Collector {
	write(&record.Updates{AllHosts: allHosts})
	return &Collector{
		write: write, masker: masker,
		logins: map[string]login{}, upgradable: map[string][]transaction.Change{}, skippedAt: map[string]time.Time{},
	}
}

// Reached notes that a task has run on a host. become may be nil. A login as root replaces others.
func (c *Collector) Reached(host string, link fleet.Link, become *wire.Become) {
	l := login{link: link, root: link.Info().User == "root"}
	if become != nil && become.User == "root" {
		l.become, l.root = become, true
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	if l.root || !c.logins[host].root {
		c.logins[host] = l
	}
}

// Lost notes that a host is unreachable, so that Collect does not wait for it.
func (c *Collector) Lost(host string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.logins[host] = login{}
}

// Upgradable notes that the run, which only makes a plan, has found upgrades for a host.
func (c *Collector) Upgradable(host string, upgrades []transaction.Change) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.upgradable[host] = append(c.upgradable[host], upgrades...)
}

// RefreshSkipped notes that a check has skipped a task that refreshes a host's package lists.
func (c *Collector) RefreshSkipped(host string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.skippedAt[host].IsZero() {
		c.skippedAt[host] = time.Now().Truncate(time.Second) // hosts may report whole seconds
	}
}

// checkRefreshed handles an answer from lists that the playbook was kept from refreshing. The
// updates that it has stay listed, but it cannot show that there are no others.
func (c *Collector) checkRefreshed(host string, answer updates.Packages) updates.Packages {
	listsAreStale := answer.ListsTime.Before(c.skippedAt[host])
	if !listsAreStale || !answer.Known {
		return answer
	}
	unknown := updates.Unknown("the check skipped the refresh of the package lists").Packages
	if !slices.ContainsFunc(answer.Updates, updates.Update.Due) {
		return unknown
	}
	answer.Security = unknown.Security
	return answer
}

// checkAgainstPlan handles an answer that lacks an upgrade of the plan. A plan uses a fresh copy of
// the package lists, and the answer uses those of the host. The updates that it has stay listed,
// but a missing one may be a security update.
func (c *Collector) checkAgainstPlan(host string, answer updates.Packages) updates.Packages {
	if len(c.upgradable[host]) == 0 || !answer.Known {
		return answer
	}
	unknown := updates.Unknown("a plan has found updates that the host's package lists do not offer").Packages
	if !slices.ContainsFunc(answer.Updates, updates.Update.Due) {
		return unknown
	}

	offered := map[[2]string]bool{}
	for _, u := range answer.Updates {
		for _, name := range []string{u.Name, u.Name + ":" + u.Arch, u.Name + "." + u.Arch} {
			offered[[2]string{name, u.Available}] = true
		}
	}
	for _, upgrade := range c.upgradable[host] {
		if !offered[[2]string{upgrade.Name, upgrade.New}] {
			answer.Security = unknown.Security
		}
	}
	return answer
}

// addPlanned completes a known answer with the packages that only the plan has found an upgrade
// for. Otherwise the host would be missing from the hosts that need them.
func (c *Collector) addPlanned(host string, report *updates.Report) {
	answer := &report.Packages
	if len(c.upgradable[host]) == 0 || !answer.Known {
		return
	}

	listed := map[string]bool{}
	for _, u := range answer.Updates {
		listed[u.Name] = true
	}
	archSeparator := "."
	if report.Manager == "apt" {
		archSeparator = ":"
	}
	for _, upgrade := range c.upgradable[host] {
		u := updates.Update{Name: upgrade.Name, Installed: upgrade.Old, Available: upgrade.New}
		if i := strings.LastIndex(u.Name, archSeparator); i > 0 {
			u.Name, u.Arch = u.Name[:i], u.Name[i+1:]
		}
		if !listed[u.Name] {
			listed[u.Name] = true
			answer.Updates = append(answer.Updates, u)
		}
	}
	slices.SortStableFunc(answer.Updates, func(a, b updates.Update) int { return strings.Compare(a.Name, b.Name) })
	if len(answer.Updates) > updates.MaxUpdates {
		*answer = updates.Unknown("the host has too many updates").Packages
	}
}

// Collect asks the hosts, after the last task has ended. A failure gives unknown answers, and never
// fails the run. Once ctx is canceled, no more answers are recorded.
func (c *Collector) Collect(ctx context.Context) {
	bounded, cancel := context.WithTimeout(ctx, allTimeout)
	defer cancel()
	lines := newLines(c.write, c.masker)
	defer lines.flush()

	var group errgroup.Group
	group.SetLimit(hostsAtOnce)
	for host, l := range c.logins {
		if ctx.Err() != nil {
			break
		}
		group.Go(func() error {
			answer, report := l.ask(bounded, host)
			report.Packages = c.checkAgainstPlan(host, report.Packages)
			report.Packages = c.checkRefreshed(host, report.Packages)
			c.addPlanned(host, &report)
			if ctx.Err() == nil {
				lines.add(answer, &report)
			}
			return nil
		})
	}
	_ = group.Wait() // no goroutine fails
}

// ask returns a host's report, and the part of its answer that identifies it.
func (l login) ask(ctx context.Context, host string) (record.HostUpdates, updates.Report) {
	answer := record.HostUpdates{Host: host, At: time.Now()}
	if l.link == nil {
		return answer, updates.Unknown(record.UpdatesUnreachable)
	}

	report := ask.FetchUpdates(ctx, l)
	if agent := l.link.Info(); agent.Machine != "" {
		digest := sha256.Sum256([]byte("updates\x00" + agent.Machine))
		answer.Machine, answer.Hostname = hex.EncodeToString(digest[:16]), agent.Hostname
	}
	return answer, report
}

// Module implements ask.Host for native modules without files.
func (l login) Module(ctx context.Context, name string, args *value.Dict, _ ...stage.File) (*value.Dict, error) {
	task := wire.Task{Module: name, Native: true, Args: wire.Dict{Dict: args}, Options: wire.Dict{Dict: value.NewDict(0)}, Become: l.become}
	task.ID.Host = name + "/" + rand.Text()
	answer, err := l.link.Run(ctx, &fleet.Request{Task: task})
	if err != nil {
		return nil, err
	}
	return answer.Result.Dict, nil
}
