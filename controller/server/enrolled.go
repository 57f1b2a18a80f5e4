package server

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"time"

	"volant/controller/fleet"
	"volant/controller/server/datadir"
	"volant/controller/server/model"
	"volant/controller/server/osuser"
	"volant/controller/server/relay"
	"volant/controller/server/store"
)

// enrolledFiles describes the last write of the files behind volant.enrolled.
type enrolledFiles struct {
	sync.Mutex // held while they are written

	stamp    store.EnrolledStamp
	read     time.Time        // just before the hosts were read
	failures map[string]error // by state directory
}

// writeInventories writes the files behind volant.enrolled: one for each project that has hosts or
// access, and one with the unassigned hosts for the projects without access.
func (s *Server) writeInventories(ctx context.Context, hosts *relay.Hosts) {
	s.inventories.Lock()
	defer s.inventories.Unlock()

	err := s.writeInventoriesLocked(ctx, hosts)
	for _, failed := range s.inventories.failures {
		err = errors.Join(err, failed)
	}
	if err != nil && ctx.Err() == nil {
		s.Log.Error("Updating the inventory of enrolled hosts failed", "error", err)
	}
}

// refreshInventories is executor.Executor.RefreshEnrolled. keepInventories notices the changes of
// the command line and of other servers too late for a run that follows at once.
func (s *Server) refreshInventories(ctx context.Context, project string) error {
	called := time.Now()
	stamp, err := s.db.EnrolledStamp(ctx)
	if err != nil {
		return fmt.Errorf("reading the enrolled hosts: %w", err)
	}

	files := &s.inventories
	files.Lock()
	defer files.Unlock()

	dir := s.projects.StateDir(project)
	isCurrent := files.stamp == stamp || files.read.After(called) // waiting callers share a write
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
	defer s.history.Changes.Add()
	defer s.services.Inventories.Add(1)

	read := time.Now()
	stamp, stampErr := s.db.EnrolledStamp(ctx) // first, so that it is never newer than the list
	list, err := hosts.List(ctx)
	if err := errors.Join(stampErr, err); err != nil {
		return err
	}

	s.inventories.failures = s.putInventories(list)
	s.inventories.stamp = stamp
	s.inventories.read = read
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
