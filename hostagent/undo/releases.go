package undo

import (
	"context"
	"path/filepath"
	"slices"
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

// leaveRunningReleases leaves a new release while a service runs from it that this user cannot
// restart. Its link is restored, so the next restart frees it.
func (s *services) leaveRunningReleases(ctx context.Context, mayRestart func(service string) bool) {
	p := s.plan

	for _, link := range p.host.Items {
		if _, _, ok := switchedRelease(p.sim.chains[subject{link.Kind, link.Name}]); !ok {
			continue
		}
		at := slices.IndexFunc(s.list, func(v system.ServiceStatus) bool {
			restartedSince := link.Done && v.Unit.Started.After(changeTime(link.Name))
			startedWithIt := v.Unit.Started.UnixNano() > link.Time && !restartedSince
			staysRunning := v.Up() && v.Unit.Resident && !mayRestart(v.Name) && s.inputsOf(&v).Has(link.Name)
			return staysRunning && (startedWithIt || s.enteredRelease(ctx, &v, &link, system.LastReload))
		})
		if at >= 0 {
			s.leaveRelease(link.Name, s.list[at].Name)
		}
	}
}

// leaveRelease makes notes of the new files behind a link, from which a service goes on running.
func (s *services) leaveRelease(link, service string) {
	_, release, ok := switchedRelease(s.plan.sim.chains[subject{wire.ChangeFile, link}])
	if !ok || s.plan.host.Lockout { // there, the release may be the cause
		return
	}
	for it := range s.plan.undecided(wire.ChangeFile) {
		if it.New && within(it.Name, release) {
			it.Add(decide.Note("the service " + service + " still runs from this release; restart it and undo again"))
		}
	}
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
