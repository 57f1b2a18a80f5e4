package runner

import (
	"cmp"
	"os"
	"path/filepath"
	"slices"
	"strconv"

	"volant/hostagent/modules/native"
	"volant/hostagent/undo/resource"
	"volant/internal/fileid"
	"volant/internal/py/value"
)

// deployment is a task of community.general.deploy_helper.
type deployment struct {
	args *value.Dict
	root string
}

func (d deployment) option(name, fallback string) string {
	if v := d.args.Lookup(name); v != nil {
		return value.Str(v)
	}
	return fallback
}

// joinPath is Python's os.path.join.
func joinPath(dir, name string) string {
	if filepath.IsAbs(name) {
		return filepath.Clean(name)
	}
	return filepath.Join(dir, name)
}

func (d deployment) releases() string {
	return joinPath(d.root, d.option("releases_path", "releases"))
}

func (d deployment) marker() string {
	return d.option("unfinished_filename", "DEPLOY_UNFINISHED")
}

// deployChanges returns what deploy_helper may change, and whether that is all.
func deployChanges(env *native.Env, args *value.Dict) (changes []resource.Change, all bool) {
	d := deployment{args: args, root: fileModule{keys: "path dest"}.path(env, args)}
	if d.root == "" {
		return nil, false
	}
	pathOption := func(name, fallback string) string {
		return joinPath(d.root, env.ArgEnv().ExpandPath(d.option(name, fallback)))
	}

	switch d.option("state", "present") {
	case "present":
		for _, dir := range []string{d.root, d.releases(), pathOption("shared_path", "shared")} {
			changes = append(append(changes, env.NewParents(dir)...), resource.File(dir))
		}
	case "finalize":
		release := joinPath(d.releases(), d.option("release", ""))
		changes = []resource.Change{resource.File(joinPath(release, d.marker())), resource.File(pathOption("current_path", "current"))}
		if !disabled(args, "clean") {
			changes = append(changes, d.cleaned(true)...)
		}
	case "clean":
		changes = d.cleaned(false)
	case "absent":
		changes = []resource.Change{resource.Tree(d.root)}
	}
	return changes, true
}

// cleaned describes the removal of the releases that are unfinished or too old.
func (d deployment) cleaned(finalized bool) []resource.Change {
	release := d.option("release", "")
	changes := []resource.Change{resource.File(joinPath(d.root, release+"."+d.marker()))}

	var finished []string
	changed := map[string]int64{}
	entries, _ := os.ReadDir(d.releases()) // the module reports the error
	for _, entry := range entries {
		dir := filepath.Join(d.releases(), entry.Name())
		isNew := entry.Name() == release
		switch {
		case !native.IsDir(dir), isNew && finalized:
		case native.Exists(joinPath(dir, d.marker())):
			changes = append(changes, resource.Tree(dir))
		case !isNew:
			finished = append(finished, dir)
			changed[dir] = fileid.Stat(dir).Ctime
		}
	}

	keep, _ := strconv.Atoi(d.option("keep_releases", "5")) // with 0, all are saved
	if keep >= len(finished) {
		return changes
	}
	slices.SortFunc(finished, func(a, b string) int { return cmp.Compare(changed[b], changed[a]) })
	newest := changed[finished[max(keep, 0)]]
	for _, dir := range finished {
		if changed[dir] <= newest { // the module may remove any of several with the same time
			changes = append(changes, resource.Tree(dir))
		}
	}
	return changes
}
