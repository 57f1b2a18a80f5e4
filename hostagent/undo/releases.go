package undo

import (
	"context"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"volant/hostagent/undo/decide"
	"volant/hostagent/undo/files"
	"volant/hostagent/undo/system"
	"volant/hostagent/undo/usage"
	"volant/wire"
)

// switchedRelease returns the directories between which the changes of a link switched, if the
// later one has a version of a program.
func switchedRelease(chain []*entry) (old, next string, ok bool) {
	if len(chain) == 0 || chain[0].oldTarget() == "" {
		return "", "", false
	}
	next = files.Target(chain[len(chain)-1].After)
	if next == "" {
		return "", "", false
	}
	if !filepath.IsAbs(next) {
		next = filepath.Join(filepath.Dir(chain[0].Name), next)
	}

	old, _ = usage.Follow(chain[0].oldTarget())
	next, _ = usage.Follow(next)
	return old, next, old != next && usage.IsDir(next) && usage.IsRelease(next)
}

// releaseLostName reports whether a file of the old release has a name more often than its
// successor. The code of libraries does not count.
func releaseLostName(ctx context.Context, old, next, name string) (lost bool) {
	budget := maxMentionBytes
	usage.Walk(ctx, old, maxDataDepth, maxDataEntries, func(path string, _ fs.DirEntry) bool {
		if lost || budget <= 0 || !isOwnCode(path) {
			return false
		}

		content := usage.Head(path, maxMentionFile)
		budget -= len(content)
		if count := decide.CountName(content, name); count > 0 {
			successor := usage.Head(next+strings.TrimPrefix(path, old), maxMentionFile)
			lost = count > decide.CountName(successor, name)
		}
		return true
	})
	return lost
}

// isOwnCode reports whether an entry of a release is neither a library, a cache nor a log.
func isOwnCode(path string) bool {
	name := filepath.Base(path)
	isLibrary := slices.Contains([]string{".git", "node_modules", "site-packages", "vendor"}, name)
	return !isLibrary && !usage.IsCache(name) && !isLog(path)
}

// markRestoredReleases makes each release that is current again the newest by its change time.
// deploy_helper removes releases in that order, and the undo may have changed the others.
func markRestoredReleases(p *plan) {
	for i, it := range p.host.Items {
		chain := p.sim.chains[subject{wire.ChangeFile, it.Name}]
		if !it.Link || len(chain) == 0 || chain[0].oldTarget() == "" || p.decided.Items[i].Verb != decide.Restore {
			continue
		}
		release, _ := usage.Follow(chain[0].oldTarget())
		if st := usage.Stat(release); st != nil && filepath.Base(filepath.Dir(release)) == "releases" {
			// Only the owner may do this. The release works without it.
			_ = unix.UtimesNanoAt(unix.AT_FDCWD, release, []unix.Timespec{st.Atim, st.Mtim}, unix.AT_SYMLINK_NOFOLLOW)
		}
	}
}

// keepRunningReleases keeps a new release while a service runs from it that this user cannot
// restart. Its link is restored, so the next restart frees it.
func (s *services) keepRunningReleases(ctx context.Context, mayRestart func(service string) bool) {
	p := s.plan
	if p.host.Lockout { // the release may be the cause
		return
	}

	for _, link := range p.host.Items {
		_, release, ok := switchedRelease(p.sim.chains[subject{link.Kind, link.Name}])
		if !ok {
			continue
		}
		at := slices.IndexFunc(s.list, func(v system.ServiceStatus) bool {
			restartedSince := link.Done && v.Unit.Started.After(changeTime(link.Name))
			startedWithIt := v.Unit.Started.UnixNano() > link.Time && !restartedSince
			staysRunning := v.Up() && v.Unit.Resident && !mayRestart(v.Name) && s.inputsOf(&v).Has(link.Name)
			return staysRunning && (startedWithIt || s.enteredRelease(ctx, &v, &link, system.LastReload))
		})
		if at >= 0 {
			s.keepRelease(ctx, release, s.list[at].Name)
		}
	}
}

// keepRelease keeps the new files of a release from which a service runs.
func (s *services) keepRelease(ctx context.Context, release, service string) {
	reason := "the service " + service + " still runs from this release; restart it and undo again"
	for it := range s.plan.undecided(wire.ChangeFile) {
		if it.New && within(it.Name, release) {
			it.Obstacle = &decide.Action{Status: wire.UndoNotReversed, Reason: reason}
		}
	}
	s.plan.decide(ctx)
}

// releasesLeftBy returns the run's releases whose links were restored before a service started.
func (s *services) releasesLeftBy(v *system.ServiceStatus) (releases []string) {
	for _, link := range s.plan.host.Items {
		if !link.Link || !link.Done || !v.Unit.Started.After(changeTime(link.Name)) {
			continue
		}
		if _, release, ok := switchedRelease(s.plan.sim.chains[subject{link.Kind, link.Name}]); ok {
			releases = append(releases, release)
		}
	}
	return releases
}

// enteredRelease reports whether a service whose unit names the link of a release has been reloaded
// or has started a worker since the run switched that link. lastReload is system.LastReload.
func (s *services) enteredRelease(ctx context.Context, v *system.ServiceStatus, link *decide.Item,
	lastReload func(context.Context, string) time.Time,
) bool {
	if link.Done || !s.inputsOf(v).Has(link.Name) {
		return false
	}

	target, links := usage.Follow(link.Name)
	ofRelease := slices.Contains(links, link.Name) && usage.IsDir(target) && usage.IsRelease(target)
	return ofRelease && lastReload(ctx, v.Name).After(changeTime(link.Name))
}
