package playbook

import (
	"os"
	"path/filepath"
	"runtime"
	"sync"
	"sync/atomic"

	"volant/internal/py/value"
)

// maxPrefetchers bounds the goroutines that parse files for one playbook. More would only wait
// for the loader.
const maxPrefetchers = 3

// prefetchRoles has spare processors parse the files of the roles that plays name. They begin
// with the last role, so that they seldom work on the same file as the loader. The caller
// calls stop.
func (l *Loader) prefetchRoles(plays *value.List) (stop func()) {
	files, ok := l.Files.(interface{ Prefetch(path string) })
	if !ok {
		return func() {}
	}
	names := plainRoleNames(plays)
	search := append([]string{l.unfrack(join(l.basedir, "roles"))}, l.Config.RolesPath...)
	var left atomic.Int64
	left.Store(int64(len(names)))
	var workers sync.WaitGroup
	for range min(runtime.GOMAXPROCS(0)-1, maxPrefetchers, len(names)-1) {
		workers.Go(func() {
			for i := left.Add(-1); i >= 0; i = left.Add(-1) {
				for _, path := range likelyRoleFiles(search, names[i]) {
					if left.Load() < -maxPrefetchers {
						return
					}
					files.Prefetch(path)
				}
			}
		})
	}
	return func() {
		left.Store(-maxPrefetchers - 1) // lower than the workers get by themselves
		workers.Wait()
	}
}

// plainRoleNames are the names under `roles` of plays, as they are written.
func plainRoleNames(plays *value.List) (names []string) {
	for _, item := range plays.Items {
		play, _ := item.(*value.Dict)
		roles, ok := play.Lookup("roles").(*value.List)
		if !ok {
			continue
		}
		for _, role := range roles.Items {
			if d, ok := role.(*value.Dict); ok {
				role = d.Lookup("role")
			}
			if name, ok := value.Text(role); ok {
				names = append(names, name)
			}
		}
	}
	return names
}

// likelyRoleFiles guesses which files of a role will be loaded.
func likelyRoleFiles(search []string, name string) (paths []string) {
	for _, dir := range search {
		role, err := filepath.EvalSymlinks(filepath.Join(dir, name))
		if err != nil {
			continue
		}
		tasks, _ := os.ReadDir(role + "/tasks") // the loader reports what is wrong
		for _, e := range tasks {
			if ext := filepath.Ext(e.Name()); ext == ".yml" || ext == ".yaml" {
				paths = append(paths, role+"/tasks/"+e.Name())
			}
		}
		for _, sub := range []string{"handlers", "meta", "defaults", "vars"} {
			paths = append(paths, role+"/"+sub+"/main.yml")
		}
		break
	}
	return paths
}
