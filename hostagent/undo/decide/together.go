package decide

import (
	"slices"
	"strings"

	"volant/wire"
)

// Service is a service of the host, whose files must fit together.
type Service struct {
	Name string // see UnitName
	// Users are those that it runs as.
	Users []string
	// Paths are the files, links and directories that it has open or that its configuration names.
	Paths map[string]bool
}

// Uses reports whether a file is one of the service's.
func (s *Service) Uses(file string) bool {
	if s.Paths[file] || belongsTo(file, s.Name, nil) {
		return true
	}
	return slices.ContainsFunc(ancestors(file), func(dir string) bool { return s.Paths[dir] })
}

func (s *Service) usesBelow(dir string) bool {
	for file, used := range s.Paths {
		if used && strings.HasPrefix(file, dir+"/") {
			return true
		}
	}
	return false
}

// dependsOn reports whether the service uses an item, its data, or the owner that the run gave it.
func (s *Service) dependsOn(it *Item) bool {
	if !it.IsPath() && it.Kind != wire.ChangeMount {
		return false
	}
	if it.Kind == wire.ChangeCheckout && s.usesBelow(it.Name) {
		return true
	}

	givenToService := it.NewOwner != "root" && slices.Contains(s.Users, it.NewOwner)
	usesData := it.Data != "" && s.Uses(it.Data)
	return givenToService || usesData || s.Uses(it.Name)
}

// keepTogether keeps all changes of the services that depend on an item which stays in conflict.
// Some old and some new files would be a state in which the service has never run.
func (d *decision) keepTogether(i int) {
	it := &d.Items[i]
	if it.Data != "" {
		d.keepData(i)
	}

	mayCauseLockout := d.Lockout && it.Access
	if !it.Binds || d.plan.Items[i].Status != wire.UndoConflict || mayCauseLockout {
		return
	}
	for at := range d.Services {
		s := &d.Services[at]
		if _, done := d.held[s]; !done && s.dependsOn(it) && !d.removesService(s.Name) {
			d.holdService(s, i)
		}
	}
}

// removesService reports whether the run installed a service that nothing keeps.
func (d *decision) removesService(name string) bool {
	s := d.services[name]
	return s != nil && !s.kept && (s.created || s.pkg >= 0)
}

func (d *decision) holdService(s *Service, cause int) {
	d.held[s] = cause

	reason := "%s stays, and both belong to " + strings.ReplaceAll(s.Name, "%", "%%")
	if d.Items[cause].Private {
		reason = "%s stays, and both belong to one service"
	}
	for i := range d.Items {
		if it := &d.Items[i]; it.Origin != LaterRun && !it.Keys && s.dependsOn(it) {
			d.keepFor(i, cause, reason)
		}
	}
}

// keepData keeps what the run did in the directory that has an item's data, and on the way to it.
func (d *decision) keepData(user int) {
	data := d.Items[user].Data
	for i, it := range d.Items {
		isPath := it.Kind == wire.ChangeFile || it.Kind == wire.ChangeMount
		inside := strings.HasPrefix(it.Name+"/", data+"/")
		above := strings.HasPrefix(data, it.Name+"/")
		if isPath && (inside || above) {
			d.keepFor(i, user, neededBy)
		}
	}
}

// heldBy returns the item for which all changes of a service stay.
func (d *decision) heldBy(name string) (int, bool) {
	for at := range d.Services {
		if cause, ok := d.held[&d.Services[at]]; ok && d.Services[at].Name == name {
			return cause, true
		}
	}
	return 0, false
}
