package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"volant/controller/link/fleet"
	"volant/controller/server/auth"
	"volant/controller/server/model"
	"volant/controller/server/relay"
	"volant/controller/server/setup/jobs"
	"volant/controller/server/setup/settings"
	"volant/controller/server/storage/backup"
	"volant/controller/server/storage/osuser"
	"volant/controller/server/work/notify"
	"volant/internal/panics"
)

// watchEvery is how often server.yml is checked. A change is applied at the second check that sees it.
const watchEvery = time.Second

var errReloadFailed = errors.New("the server failed while applying the settings; see its log")

// reloader applies changes of server.yml.
type reloader struct {
	*Server
	work     panics.Group
	served   map[string]*osuser.User // the state directories that have a socket of the relay
	unshared bool                    // the other servers have yet to learn of a change
}

// watchSettings reloads server.yml when it changes and on request, until ctx ends.
func (s *Server) watchSettings(ctx context.Context) error {
	if s.Override == nil {
		return nil
	}
	r := &reloader{Server: s, work: panics.Group{Log: s.Log}, served: s.projects.StateDirs()}
	defer r.work.Wait()
	watcher := &settings.Watcher{Dir: s.Dir}
	panics.Restart(ctx, s.Log, func(ctx context.Context) { r.watch(ctx, watcher) })
	return nil
}

// watch is the loop of watchSettings.
func (r *reloader) watch(ctx context.Context, watcher *settings.Watcher) {
	tick := time.NewTicker(watchEvery)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-r.Reload:
			text, err := settings.ReadFile(r.Dir)
			r.reload(ctx, text, err, true)
		case <-tick.C:
			if text, changed, err := watcher.Check(); changed {
				r.reload(ctx, text, err, false)
			}
		}
		if r.unshared { // the heartbeat reports a database that does not answer
			r.unshared = r.cluster.Reload(ctx, r.Settings.Current().RunsAtOnce, r.projects.StateDirs(), r.projects.Runnable()) != nil
		}
	}
}

// reload applies the content of the file, unless reading it failed, and reports the result.
func (r *reloader) reload(ctx context.Context, text []byte, err error, requested bool) {
	before := r.reloadStatus()
	status := model.ReloadStatus{Restart: before.Restart}
	var changed []string
	if err == nil {
		err = errReloadFailed // stays after a panic
		panics.Log(r.Log, func() { changed, err = r.apply(ctx, text, requested, &status) })
	}
	if err != nil {
		status.Error = jobs.Line(err)
	}
	r.reloaded.Store(&status)
	if !requested && len(changed) == 0 && status == before {
		return
	}
	r.history.Changes.Add()
	ctx = auth.With(ctx, &model.User{Name: "system"})
	if err != nil {
		r.Log.Error("Reloading the settings failed; the last valid ones stay in effect", "error", status.Error)
		r.access.Log(ctx, "settings reload failed", r.cluster.Name, status.Error)
		return
	}
	detail := "no changes"
	if len(changed) > 0 {
		detail = "changed: " + strings.Join(changed, ", ")
	}
	r.Log.Info("Reloaded the settings", "changed", strings.Join(changed, ", "))
	if status.Restart != "" {
		detail += "; restart required: " + status.Restart
		r.Log.Warn("Some changed settings require a restart", "keys", status.Restart)
	}
	r.access.Log(ctx, "settings reloaded", r.cluster.Name, detail)
}

// apply puts a valid file into effect, and returns the keys that have changed.
func (r *reloader) apply(ctx context.Context, text []byte, requested bool, status *model.ReloadStatus) ([]string, error) {
	old := r.Settings.Current()
	next, err := settings.Parse(r.Dir, text)
	if err != nil {
		return nil, err
	}
	if err := old.CheckComplete(next, requested); err != nil {
		return nil, err
	}
	r.Override(next)
	changed, restart, err := old.Reloaded(next)
	if err == nil {
		err = notify.CheckTemplates(next)
	}
	if err != nil {
		return nil, err
	}
	status.Restart = strings.Join(restart, ", ")
	r.Settings.Replace(next)
	if len(changed) == 0 && !requested {
		return nil, nil
	}
	if err := r.noteRestricted(ctx); err != nil {
		r.Log.Error("Storing the settings of access failed", "error", err)
	}
	r.auditPolicy(ctx)
	r.projects.Reload()
	r.unshared = true
	if err := errors.Join(r.isolate(), r.extendRelay(ctx)); err != nil {
		r.Log.Error("Preparing the users of projects failed", "error", err)
	}
	if next.Keep != old.Keep {
		r.work.Go(func() { // ends with ctx
			if err := r.deleteOldRecords(ctx, next.Keep.Records(), time.Now()); err != nil && ctx.Err() == nil {
				r.Log.Error("Deleting old records failed", "error", err)
			}
		})
	}
	return changed, nil
}

// extendRelay lets the runs of new users reach the enrolled hosts.
func (r *reloader) extendRelay(ctx context.Context) (failed error) {
	if r.relay == nil {
		return nil
	}
	r.relay.Recheck()
	r.writeInventories(ctx, r.relay.Hosts) // which also creates the directories
	for dir, u := range r.projects.StateDirs() {
		if _, ok := r.served[dir]; ok {
			continue
		}
		failed = errors.Join(failed, r.writeCall(ctx, r.relay.Hosts, r.relay.Identity.Public()), u.Do(func() error {
			l, err := relay.ListenRuns(filepath.Join(dir, fleet.RelaySocket))
			if err == nil {
				r.served[dir] = u
				r.work.Go(func() { r.relay.ServeRuns(ctx, l) }) // ends with ctx
			}
			return err
		}))
	}
	return failed
}

// isolate closes the data directory to the users of projects, and gives them their restored keys.
func (s *Server) isolate() error {
	for _, u := range s.projects.Users() {
		if err := os.Chmod(s.Dir, 0o700); err != nil {
			return fmt.Errorf("restricting access to the data directory: %w", err)
		}
		if err := backup.HandOver(s.Dir, u); err != nil {
			return err
		}
	}
	return nil
}

func (s *Server) reloadStatus() model.ReloadStatus {
	return *cmp.Or(s.reloaded.Load(), &model.ReloadStatus{})
}
