package server

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"volant/controller/link/fleet"
	"volant/controller/server/model"
	"volant/controller/server/relay"
	"volant/controller/server/storage/datadir"
	"volant/controller/server/storage/osuser"
	"volant/controller/server/storage/store"
	"volant/internal/wait"
)

const (
	// restPerHost makes the pause between writes in the background grow as their cost does. They
	// then take the same small share of a server's time at any size. Runs do not wait for them.
	restPerHost  = 4 * time.Millisecond
	shortestRest = 100 * time.Millisecond
	// retryInventories is the pause after a write in the background has failed.
	retryInventories = time.Minute
	// maxInventoryAge bounds the age of volant_seen in a run, which changes without a new version.
	maxInventoryAge = 5 * time.Minute
)

// enrolledFiles describes the last write of the files behind volant.enrolled.
type enrolledFiles struct {
	sync.Mutex // held while they are written

	version  store.EnrolledVersion
	read     time.Time // just before the hosts were read
	hosts    int
	failures map[string]error // by state directory
}

// failure returns the errors of all files.
func (f *enrolledFiles) failure() error {
	return errors.Join(slices.Collect(maps.Values(f.failures))...)
}

// announceInventories tells pages and automatic runs that volant.enrolled has changed.
func (s *Server) announceInventories() {
	s.services.Inventories.Add(1)
	s.history.Changes.Add()
}

// writeInventories writes the files behind volant.enrolled: one for each project that has hosts or
// access, and one with the unassigned hosts for the projects without access.
func (s *Server) writeInventories(ctx context.Context, hosts *relay.Hosts) {
	defer s.announceInventories()
	s.inventories.Lock()
	defer s.inventories.Unlock()

	err := s.writeInventoriesLocked(ctx, hosts)
	s.logInventoryError(ctx, errors.Join(err, s.inventories.failure()))
}

func (s *Server) logInventoryError(ctx context.Context, err error) {
	if err != nil && ctx.Err() == nil {
		s.Log.Error("Updating the inventory of enrolled hosts failed", "error", err)
	}
}

// keepInventories updates the files for the commands that users run on them, until ctx ends.
func (s *Server) keepInventories(ctx context.Context, outdated <-chan struct{}) {
	var retry <-chan time.Time
	for {
		select {
		case <-outdated:
		case <-retry:
		case <-ctx.Done():
			return
		}
		rest, err := s.updateInventories(ctx)
		s.logInventoryError(ctx, err)
		retry = nil
		if err != nil {
			retry = time.After(retryInventories)
		}
		wait.Sleep(ctx, rest)
	}
}

// updateInventories writes the files unless they are current, and returns the pause that is due.
func (s *Server) updateInventories(ctx context.Context) (rest time.Duration, _ error) {
	version, err := s.db.EnrolledVersion(ctx)
	if err != nil {
		return shortestRest, fmt.Errorf("reading the enrolled hosts: %w", err)
	}

	files := &s.inventories
	files.Lock()
	defer files.Unlock()

	if files.version == version && files.failure() == nil {
		return 0, nil
	}
	err = s.writeInventoriesLocked(ctx, s.relay.Hosts)
	return max(shortestRest, time.Duration(files.hosts)*restPerHost), errors.Join(err, files.failure())
}

// refreshInventories is executor.Executor.RefreshEnrolled. keepInventories writes changes too late
// for a run that follows at once.
func (s *Server) refreshInventories(ctx context.Context, project string) error {
	called := time.Now()
	version, err := s.db.EnrolledVersion(ctx)
	if err != nil {
		return fmt.Errorf("reading the enrolled hosts: %w", err)
	}

	files := &s.inventories
	files.Lock()
	defer files.Unlock()

	dir := s.projects.StateDir(project)
	isUnchanged := files.version == version && called.Sub(files.read) < maxInventoryAge
	isCurrent := isUnchanged || files.read.After(called) // waiting callers share a write
	if isCurrent && files.failures[dir] == nil {
		return nil
	}
	if err = s.writeInventoriesLocked(ctx, s.relay.Hosts); err == nil {
		err = files.failures[dir]
	}
	if err != nil {
		return fmt.Errorf("updating the inventory of enrolled hosts: %w", err)
	}
	return nil
}

// writeInventoriesLocked returns the errors of the database, and records those of the files.
func (s *Server) writeInventoriesLocked(ctx context.Context, hosts *relay.Hosts) error {
	ctx = model.Unrestricted(ctx) // a request may cause the write, but the files are for all projects
	read := time.Now()
	version, versionErr := s.db.EnrolledVersion(ctx) // first, so that it is never newer than the list
	list, err := hosts.List(ctx)
	if err := errors.Join(versionErr, err); err != nil {
		return err
	}

	files := &s.inventories
	files.failures = s.putInventories(list)
	files.version, files.read, files.hosts = version, read, len(list)
	return nil
}

// putInventories returns its errors by state directory.
func (s *Server) putInventories(list []model.EnrolledHost) map[string]error {
	failures := map[string]error{}
	byProject := map[string][]model.EnrolledHost{}
	for _, h := range list {
		byProject[h.Project] = append(byProject[h.Project], h)
	}
	write := func(u *osuser.User, dir, path string, hosts []model.EnrolledHost) error {
		text, err := relay.Inventory(hosts, filepath.Join(dir, fleet.RelaySocket))
		if err != nil {
			return err
		}
		return put(u, path, text)
	}
	users, unassigned := s.projects.StateDirs(), map[string][]model.EnrolledHost{s.Dir: byProject[""]}
	for name, project := range s.Settings.Current().Projects {
		dir := s.projects.StateDir(name)
		if project.Access == nil {
			unassigned[dir] = byProject[""]
		}
		path := filepath.Join(dir, datadir.EnrolledByProject, name+".yml")
		if project.Access != nil || len(byProject[name]) > 0 {
			failures[dir] = errors.Join(failures[dir], write(users[dir], dir, path, byProject[name]))
		} else if failed := users[dir].Do(func() error { return os.Remove(path) }); !errors.Is(failed, fs.ErrNotExist) {
			failures[dir] = errors.Join(failures[dir], failed)
		}
	}
	for dir, u := range users {
		failures[dir] = errors.Join(failures[dir], write(u, dir, filepath.Join(dir, datadir.Enrolled), unassigned[dir]))
	}
	return failures
}

// routedHosts returns the hosts of ordinary inventories whose agents connect to the relay.
func (s *Server) routedHosts() (all []fleet.RoutedHost, err error) {
	for dir, u := range s.projects.StateDirs() {
		err = errors.Join(err, u.Do(func() error {
			hosts, err := fleet.RoutedHosts(dir)
			all = append(all, hosts...)
			return err
		}))
	}
	return all, err
}

// routedHostsChanged returns when routedHosts changed last.
func (s *Server) routedHostsChanged() (latest time.Time) {
	for dir, u := range s.projects.StateDirs() {
		_ = u.Do(func() error { // the directory may not exist
			info, err := os.Stat(filepath.Join(dir, fleet.RoutedDir))
			if err == nil && info.ModTime().After(latest) {
				latest = info.ModTime()
			}
			return err
		})
	}
	return latest
}
