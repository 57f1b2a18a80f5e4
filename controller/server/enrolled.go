package server

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"volant/controller/fleet"
	"volant/controller/server/datadir"
	"volant/controller/server/model"
	"volant/controller/server/osuser"
	"volant/controller/server/relay"
)

// writeInventories writes the files behind volant.enrolled: one for each project that has hosts or
// access, and one with the unassigned hosts for the projects without access.
func (s *Server) writeInventories(ctx context.Context, hosts *relay.Hosts) {
	s.inventories.Lock()
	defer s.inventories.Unlock()
	defer s.history.Changes.Add()
	defer s.services.Inventories.Add(1)
	list, err := hosts.List(ctx)
	if err == nil {
		err = s.putInventories(list)
	}
	if err != nil && ctx.Err() == nil {
		s.Log.Error("Updating the inventory of enrolled hosts failed", "error", err)
	}
}

func (s *Server) putInventories(list []model.EnrolledHost) (err error) {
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
			err = errors.Join(err, write(users[dir], dir, path, byProject[name]))
		} else if failed := users[dir].Do(func() error { return os.Remove(path) }); !errors.Is(failed, fs.ErrNotExist) {
			err = errors.Join(err, failed)
		}
	}
	for dir, u := range users {
		err = errors.Join(err, write(u, dir, filepath.Join(dir, datadir.Enrolled), unassigned[dir]))
	}
	return err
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
