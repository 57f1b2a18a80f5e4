package decide

import (
	"path"
	"slices"
	"strings"

	"volant/wire"
)

const (
	namedBy   = "%s stays and names it"
	namesFile = "%s stays and names one of its files"
	neededBy  = "%s stays and needs it"
)

// keepNeeds keeps what the items that stay need, and what those need in turn.
func (d *decision) keepNeeds() {
	for len(d.queue) > 0 {
		i := d.queue[0]
		d.queue = d.queue[1:]
		it := &d.Items[i]
		d.keepCopies(i)
		if !d.plan.Items[i].Harmless {
			d.keepGenerated(i)
		}
		if it.Absent {
			d.keepPasswordOfLostUser(i)
			continue
		}

		for _, key := range it.Requires {
			if other, ok := d.findNew(key.Kind, key.Name); ok && !d.Items[other].Packaged {
				d.keepFor(other, i, neededBy)
			}
		}
		d.keepIDs(i)
		if d.plan.Items[i].Harmless {
			continue
		}

		for _, word := range it.Mentions {
			d.keepMentioned(i, word)
		}
		switch it.Kind {
		case wire.ChangeFile:
			d.keepNeedsOfFile(i)
		case wire.ChangePackage:
			d.keepNeedsOfPackage(i)
		case wire.ChangeUnit, wire.ChangeRestart, wire.ChangeReload:
			if it.Origin == LaterRun && !d.Lockout {
				d.keepService(UnitName(it.Name), i)
			}
		case wire.ChangeMount:
			d.keepMountEntry(i)
		case wire.ChangePassword:
			if user, ok := d.findNew(wire.ChangeUser, it.Name); ok {
				d.keepFor(user, i, neededBy)
			}
		case wire.ChangeUser:
			if password, ok := d.find(wire.ChangePassword, it.Name); ok && it.New {
				d.keepFor(password, i, neededBy)
			}
		default:
		}
		if it.Unread {
			d.keepAllNew(i)
		}
		d.keepPolicy(i)
		d.keepTogether(i)
		d.keepSameValues(i)
	}
}

// keepIDs keeps a renumbered account together with its files, since it would lose them if only one
// side got the old ID back.
func (d *decision) keepIDs(i int) {
	it := &d.Items[i]
	for _, key := range it.Requires {
		if account, ok := d.find(key.Kind, key.Name); ok && d.Items[account].Renumbered {
			d.keepFor(account, i, "%s stays and has its new ID")
		}
	}
	if !it.Renumbered {
		return
	}
	for other, owned := range d.Items {
		if !owned.New && slices.Contains(owned.Requires, it.Key) {
			d.keepFor(other, i, "%s keeps its new ID")
		}
	}
}

// keepPasswordOfLostUser keeps the password of a removed user who cannot be created again.
func (d *decision) keepPasswordOfLostUser(i int) {
	it := &d.Items[i]
	lost := it.Kind == wire.ChangeUser && !it.New && it.Obstacle != nil
	if password, ok := d.find(wire.ChangePassword, it.Name); ok && lost {
		d.keepFor(password, i, "%s does not come back")
	}
}

// keepMountEntry keeps /etc/fstab for a mount that stays, unless another may have caused a lockout.
func (d *decision) keepMountEntry(i int) {
	affectsAccess := func(it Item) bool { return it.Kind == wire.ChangeMount && it.Access }
	if d.Lockout && slices.ContainsFunc(d.Items, affectsAccess) {
		return
	}

	needed := d.Items[i].New || d.Items[i].Data != ""
	if fstab, ok := d.find(wire.ChangeFile, "/etc/fstab"); ok && needed {
		d.keepFor(fstab, i, neededBy)
	}
}

// keepAllNew keeps everything that a file could name, except what grants access.
func (d *decision) keepAllNew(user int) {
	for i, it := range d.Items {
		if it.New && !it.Absent && !it.Access {
			d.keepFor(i, user, "%s stays, and is too large to find out what it needs")
		}
	}
}

// keepSuccessors keeps the files whose old content names a lost file that their present content
// does not.
func (d *decision) keepSuccessors() {
	for i, it := range d.Items {
		if d.Lockout && it.Access {
			continue
		}
		for _, word := range it.OldMentions {
			for _, file := range candidates(it.Name, word) {
				if lost, ok := d.lost[file]; ok && !slices.Contains(it.Mentions, word) {
					d.keepFor(i, lost, "its old content names %s, which cannot be restored")
				}
			}
		}
	}
}

// keepCopies keeps the backup or the new name of a file that is not restored.
func (d *decision) keepCopies(i int) {
	it := &d.Items[i]
	if it.OldContent.Size == 0 || it.Origin != ThisStore {
		return
	}

	for _, other := range d.editedCopies[it.OldContent] {
		renamed := it.Absent && d.Items[other].Time == it.Time
		mayCauseLockout := d.Lockout && d.Items[other].Access
		if renamed && !mayCauseLockout {
			d.keepFor(other, i, "it is the new name of %s, which is not restored")
		}
	}

	// The old content of a conflict is still in the store, so unrelated files need not stay for it.
	unsaved := it.Obstacle != nil && it.Obstacle.Status != wire.UndoConflict
	for _, other := range d.bySize[it.OldContent.Size] {
		copied := &d.Items[other]

		// Without a digest, the equal size has to suffice.
		unread := copied.Content.Digest == "" || it.OldContent.Digest == ""
		same := unread || copied.Content.Digest == it.OldContent.Digest
		copiedFirst := !unread && copied.Time < it.Time
		mayCauseLockout := d.Lockout && copied.Access
		if same && !mayCauseLockout && (unsaved || copiedFirst || madeFor(copied, it)) {
			d.keepFor(other, i, "it has the old content of %s, which is not restored")
		}
	}
}

// madeFor reports whether a copy is likely to be the backup or the new name of a file.
func madeFor(copied, original *Item) bool {
	return copied.Time == original.Time || path.Dir(copied.Name) == path.Dir(original.Name)
}

func (d *decision) keepNeedsOfFile(i int) {
	it := &d.Items[i]
	inUse := it.Edited || it.Origin == LaterRun
	for _, dir := range ancestors(it.Name) {
		if mount, ok := d.findNew(wire.ChangeMount, dir); ok {
			d.keepFor(mount, i, "it contains %s, which stays")
		}
		parent, ok := d.findNew(wire.ChangeFile, dir)
		switch {
		case !ok:
		case !d.Items[parent].Packaged:
			d.keepFor(parent, i, "it contains %s, which stays")
		case inUse:
			d.keepPackages(d.Items[parent].Packages, i)
		}
	}

	if inUse {
		d.keepPackages(it.Packages, i)
	}
	if it.Link && it.Origin != LaterRun {
		d.keepTree(it.Name, i, "the link %s stays in place of its directory")
	}
	if hostname, ok := d.find(wire.ChangeHostname, ""); ok && it.Name == "/etc/hostname" && it.Origin != LaterRun {
		d.keepFor(hostname, i, namedBy)
	}
	if it.Firewall != "" && it.Origin != LaterRun {
		d.keepFirewall(it.Firewall, i)
	}
	d.keepServicesOf(i)
}

func (d *decision) keepPackages(names []string, user int) {
	for _, name := range names {
		if i, ok := d.findNew(wire.ChangePackage, name); ok {
			d.keepFor(i, user, neededBy)
		}
	}
}

// keepNeedsOfPackage keeps the configuration and the services of a package as the run left them.
func (d *decision) keepNeedsOfPackage(i int) {
	if d.Lockout { // that configuration may be the cause
		return
	}
	const reason = "it belongs to %s, which stays"
	it := &d.Items[i]
	for _, other := range d.byPackage[it.Name] {
		d.keepFor(other, i, reason)
		if it.New && d.Items[other].New && d.Items[other].Dir {
			d.keepTree(d.Items[other].Name, i, reason)
		}
	}
	if !it.New {
		return
	}
	for _, file := range it.Files {
		if name := ServiceOf(file); name != "" {
			d.keepService(name, i)
		}
	}
}

// keepTree keeps what the run left in a directory.
func (d *decision) keepTree(dir string, user int, reason string) {
	if d.trees[dir] {
		return
	}
	d.trees[dir] = true
	for _, child := range d.children[dir] {
		d.keepFor(child, user, reason)
		d.keepTree(d.Items[child].Name, user, reason)
	}
}

// keepMentioned keeps what a word in a file that stays refers to.
func (d *decision) keepMentioned(i int, word string) {
	for _, file := range candidates(d.Items[i].Name, word) {
		d.keepPath(i, file)
	}
	d.keepProviders(i, word)
	if strings.Contains(word, "/") {
		return
	}

	if pkg, ok := d.packageOf[word]; ok {
		d.keepFor(pkg, i, namesFile)
	}
	if pkg, ok := d.findNew(wire.ChangePackage, word); ok && IsConfig(d.Items[i].Name) {
		if !d.Lockout || !d.mayCauseLockout(pkg) {
			d.keepFor(pkg, i, namedBy)
		}
	}
	for _, kind := range []wire.ChangeKind{wire.ChangeUser, wire.ChangeGroup} {
		other, ok := d.findNew(kind, word)
		if ok && !d.Items[other].Packaged {
			d.keepFor(other, i, namedBy)
		}
	}
	if d.Lockout {
		return
	}

	if sysctl, ok := d.find(wire.ChangeSysctl, word); ok && d.Items[i].Origin != LaterRun {
		d.keepFor(sysctl, i, namedBy)
	}

	name := UnitName(word)
	if unit, ok := d.find(wire.ChangeUnit, name); ok && isUnit(word) {
		stoppedByRun := !d.Items[unit].New && !d.Items[unit].Cycled
		if stoppedByRun { // the two may exclude each other
			d.keepFor(unit, i, namedBy)
		}
	}
	if s := d.services[name]; s != nil && (s.created || isUnit(word)) {
		d.keepService(name, i)
	}
}

// candidates returns the paths that a word in a file may mean. A relative path may start at any directory above that file.
func candidates(file, word string) (paths []string) {
	if path.IsAbs(word) {
		return []string{path.Clean(word)}
	}
	for _, dir := range ancestors(file) {
		paths = append(paths, path.Join(dir, word))
		if !strings.ContainsAny(word, "/.") {
			break
		}
	}
	return paths
}

// keepPath keeps a file, with its entries if it is a new directory, and the links and new directories that lead to it.
func (d *decision) keepPath(user int, file string) {
	// A later run needs what this run created, but the earlier state of anything else may suit it as well.
	onlyNew := d.Lockout || d.Items[user].Origin == LaterRun
	wanted := func(i int) bool { return !d.Items[i].Absent && (d.Items[i].New || !onlyNew) }

	if i, ok := d.find(wire.ChangeFile, file); ok && wanted(i) {
		d.keepFor(i, user, namedBy)
		if d.Items[i].New && d.Items[i].Dir && !d.Items[user].Dir {
			d.keepTree(file, user, "%s stays and names its directory")
		}
	}

	if i, ok := d.find(wire.ChangeMount, file); ok && !onlyNew {
		d.keepFor(i, user, namedBy)
	}
	if i, ok := d.packageOf[file]; ok {
		d.keepFor(i, user, namesFile)
	}

	for _, dir := range ancestors(file) {
		if mount, ok := d.findNew(wire.ChangeMount, dir); ok && !d.Lockout {
			d.keepFor(mount, user, namedBy)
		}

		i, ok := d.find(wire.ChangeFile, dir)
		if !ok || !wanted(i) {
			continue
		}

		createdByTask := d.Items[i].New && !d.Items[i].Packaged
		containsUser := strings.HasPrefix(d.Items[user].Name, dir+"/") && d.Items[user].Kind == wire.ChangeFile // see keepNeedsOfFile
		if d.Items[i].Link || (createdByTask && !containsUser) {
			d.keepFor(i, user, namedBy)
		}
	}
}
