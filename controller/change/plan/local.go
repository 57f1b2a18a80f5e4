package plan

import (
	"path"
	"slices"

	"volant/controller/project/lang/playbook"
	"volant/internal/py/value"
)

// noteLocal notes an item that will or may change the controller. c.mu is held.
func (c *Collector) noteLocal(it *Item) {
	fetch := it.short() == "fetch"
	if !fetch && it.target() != "localhost" && it.target() != "127.0.0.1" && it.Keywords.Text(playbook.Connection) != "local" {
		return
	}
	c.local = true
	c.written.note(it, false)
	if dest, ok := it.Args.Str("dest"); ok && fetch {
		for _, name := range c.localPaths(dest) {
			c.written.paths[name] = tree
		}
	}
}

// localPaths returns the files of the controller that a name in a playbook may mean.
func (c *Collector) localPaths(name string) (paths []string) {
	if path.IsAbs(name) {
		return []string{path.Clean(name)}
	}
	for _, dir := range slices.Concat(c.sources.PlaybookDir, []string{c.sources.Project.Dir}) {
		paths = append(paths, path.Join(dir, name), path.Join(dir, "files", name), path.Join(dir, "templates", name))
	}
	return paths
}

// localFile returns the uncertainty about the content of a file or directory on the controller.
func (c *Collector) localFile(name string) Uncertainty {
	c.mu.RLock()
	defer c.mu.RUnlock()
	if !c.local || c.written.touches(c.localPaths(name), true) <= attributes {
		return Uncertainty{}
	}
	return Uncertainty{Level: Unknown, Reason: "reads a file that an earlier task writes"}
}

// Source returns the uncertainty about the file that an item sends to its host.
func (c *Collector) Source(it *Item) Uncertainty {
	src, _ := it.Args.Str("src")
	if src == "" || !slices.Contains([]string{"copy", "template", "unarchive"}, it.short()) || value.Truth(it.Args.Lookup("remote_src")) {
		return Uncertainty{}
	}
	return c.localFile(src)
}
