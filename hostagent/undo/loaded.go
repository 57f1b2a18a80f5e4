package undo

import (
	"context"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"volant/hostagent/undo/decide"
	"volant/hostagent/undo/files"
	"volant/hostagent/undo/inputs"
	"volant/hostagent/undo/resource"
	"volant/hostagent/undo/system"
	"volant/hostagent/undo/usage"
	"volant/wire"
)

// stillRuns begins the reason of a verbReport.
const stillRuns = "it still runs with the run's files: "

// disruptive are the services whose restart ends sessions or other services.
var disruptive = []string{"dbus", "systemd-logind", "display-manager", "docker", "containerd"}

func (s *services) inputsOf(v *system.ServiceStatus) *inputs.Files {
	if s.inputs[v.Name] == nil {
		s.inputs[v.Name] = inputs.Of(v, func(program string) []byte {
			resolved, _ := filepath.EvalSymlinks(program) // then there is no content
			return readStart(resolved)
		})
	}
	return s.inputs[v.Name]
}

// reads reports whether a file is an input of a service, or is named by one, as a certificate is.
// New files count only in /etc.
func (s *services) reads(v *system.ServiceStatus, file string) bool {
	if s.inputsOf(v).Has(file) {
		return true
	}

	name := decide.UnitName(v.Name)
	uses := func(found *usage.Service) bool { return found.Name == name && len(found.NamedIn[file]) > 0 }
	mayBeRead := within(file, "/etc") || !s.plan.created(file)
	return v.Unit.Resident && mayBeRead && slices.ContainsFunc(s.plan.services(), uses)
}

// restoredInputs returns the items that the plan restores and that a service is likely to read.
func (s *services) restoredInputs(v *system.ServiceStatus) (items []int) {
	for i := range s.plan.host.Items {
		it := &s.plan.host.Items[i]
		restored := it.IsPath() && !it.Dir && s.plan.decided.Items[i].Verb == decide.Restore
		if restored && it.Firewall == "" && s.reads(v, it.Name) && !s.plan.isData(it.Name) {
			items = append(items, i)
		}
	}
	return items
}

// changedInputs is restoredInputs without the files whose content stays.
func (s *services) changedInputs(v *system.ServiceStatus) []int {
	return slices.DeleteFunc(s.restoredInputs(v), func(i int) bool {
		it := &s.plan.host.Items[i]
		return it.Keys || (it.Content.Size > 0 && it.Content == it.OldContent)
	})
}

// restoredData returns the items that get their old content back in a service's directories.
func (s *services) restoredData(v *system.ServiceStatus) (items []int) {
	name := decide.UnitName(v.Name)
	for i := range s.plan.host.Items {
		it := &s.plan.host.Items[i]
		rewritten := it.Kind == wire.ChangeFile && !it.New && it.Content != it.OldContent
		if !rewritten || s.plan.decided.Items[i].Verb != decide.Restore || s.plan.isData(it.Name) {
			continue
		}

		uses := func(found *usage.Service) bool { return found.Name == name && found.Paths[filepath.Dir(it.Name)] }
		if v.Unit.Resident && slices.ContainsFunc(s.plan.services(), uses) {
			items = append(items, i)
		}
	}
	return items
}

// changeTime returns when a file last changed, or the zero time.
func changeTime(name string) time.Time {
	if stamp := stampNow(name); stamp[2] != 0 {
		return time.Unix(0, stamp[2])
	}
	return time.Time{}
}

// startedWith reports whether a service started after the run had changed an item.
func (s *services) startedWith(v *system.ServiceStatus, item int) bool {
	it := &s.plan.host.Items[item]
	if changed := changeTime(it.Name); !changed.IsZero() && v.Unit.Started.After(changed) {
		return true
	}
	if it.Time == 0 { // of another store
		return it.Absent && v.Unit.Started.After(s.began)
	}
	return v.Unit.Started.After(time.Unix(0, it.Time))
}

// refresh returns what a running service needs in order to drop the files that the plan restores,
// if a command, a person or another run may have had it load them.
func (s *services) refresh(ctx context.Context, v *system.ServiceStatus, reloaded bool) []serviceAction {
	if isSocket(v) && s.regainsUnit(v) {
		return s.reopen(v)
	}
	if v.Name == system.SSHSocket && s.movesSSHSocket(v) {
		return []serviceAction{{Name: v.Name, Verb: verbRestart, Added: true, Reason: "it listens on the run's port"}}
	}
	if !v.Unit.Resident {
		return nil
	}

	var started, configured bool
	left := s.releasesLeftBy(v)
	for _, i := range s.changedInputs(v) {
		name := s.plan.host.Items[i].Name
		if slices.ContainsFunc(left, func(release string) bool { return within(name, release) }) {
			continue
		}
		ofUnit := decide.IsServiceFile(name)
		loaded := s.startedWith(v, i) || s.enteredRelease(ctx, v, &s.plan.host.Items[i], system.LastReload)
		started = started || (loaded && (ofUnit || !reloaded))
		configured = configured || (strings.Contains(name, "/etc/") && !ofUnit)
	}

	obstacle := s.restartObstacle(v)
	a := serviceAction{Name: v.Name, Added: true}
	switch {
	case started && obstacle != "":
		a.Verb = verbReport
		a.Reason = stillRuns + obstacle
	case started:
		a.Verb = verbRestart
		a.Reason = "it was started with the run's files"
	case configured && v.Unit.CanReload && !reloaded && obstacle == "": // a signal leaves no trace
		a.Verb = verbReload
		a.Reason = "it may have loaded the run's files"
	case !reloaded && cachesRestoredScripts(s.plan, v.Name):
		a.Verb = verbReport
		a.Reason = stillRuns + "opcache.validate_timestamps is off, so cached scripts stay until it is reloaded"
	default:
		return nil
	}

	if started && s.losesUnit(v) {
		return []serviceAction{a, {Name: v.Name, Verb: verbStop}}
	}
	return []serviceAction{a}
}

// restartObstacle returns why the undo does not restart a service of its own accord, or "".
func (s *services) restartObstacle(v *system.ServiceStatus) string {
	edited := func(it decide.Item) bool { return it.Edited && s.inputsOf(v).Has(it.Name) }
	isNetwork := isAccessService(v.Name) && !v.Is("ssh") && !v.Is("sshd")
	switch {
	case s.losesUnit(v):
		return "its unit file is removed, and no task started it"
	case !mayControl(v.Name):
		return "only root can restart it"
	case isNetwork, slices.ContainsFunc(disruptive, v.Is):
		return "a restart would interrupt other services or sessions"
	case slices.ContainsFunc(s.plan.host.Items, edited):
		return "a restart would also load later edits"
	}
	return ""
}

// losesUnit reports whether the plan removes the only unit file of a service.
func (s *services) losesUnit(v *system.ServiceStatus) bool {
	i, ok := s.plan.index[subject{wire.ChangeFile, v.Unit.File}]
	removed := ok && s.plan.host.Items[i].New && s.plan.decided.Items[i].Verb == decide.Restore
	return removed && missing("/lib/systemd/system/"+filepath.Base(v.Unit.File))
}

// keepUntested keeps the files of a service whose program has been replaced, unless a restart will
// show whether the two fit. Otherwise its next start would, when nothing can be put back.
func (s *services) keepUntested(ctx context.Context, begun []serviceAction) {
	p := s.plan
	if len(s.list) == 0 {
		return
	}

	actions, _ := s.actions(ctx)
	actions = append(actions, begun...)
	if !p.host.Lockout { // there, what a service may have loaded may be the cause
		actions = slices.DeleteFunc(actions, func(a serviceAction) bool { return a.Added && a.Verb == verbReload })
	}
	var servers map[string]bool
	if p.host.Lockout { // which puts nothing back, so a restart is no safe test
		servers = s.servers()
	}
	upgraded := s.upgradedFiles(ctx)
	removed := removalsOf(p).removedPackages()
	revised := false
	for i := range s.list {
		v := &s.list[i]
		tested := hasAction(actions, v.Name, verbStart, verbRestart, verbReload) && !servers[v.Name]
		disappears := s.losesUnit(v) || belongsTo(v, removed) || hasAction(actions, v.Name, verbRemove)
		if tested || disappears {
			continue
		}

		items := append(s.changedInputs(v), s.restoredData(v)...)
		reason := s.doubtAboutStart(v, items, upgraded)
		if reason == "" {
			continue
		}
		for _, item := range items {
			it := &p.host.Items[item]
			ofAccess := resource.DecidesAccess(it.Kind, it.Name) || (p.host.Lockout && it.Access)
			if it.Origin == decide.ThisStore && !ofAccess && !p.sim.opt.Applications.shares(v.Name, it.Name) {
				obstruct(p, item, notReversed(reason))
				revised = true
			}
		}
	}
	if revised {
		p.decide(ctx)
	}
}

// doubtAboutStart returns why a service may not start once some items are restored, or "".
func (s *services) doubtAboutStart(v *system.ServiceStatus, items []int, upgraded map[string]bool) string {
	if len(items) == 0 {
		return ""
	}

	programs := s.inputsOf(v).Programs
	if slices.ContainsFunc(programs, func(program string) bool { return s.replaced(v, program, upgraded) }) {
		return "the program of the service " + v.Name + " is new or has been replaced, and may not start with the old file"
	}

	hasProgram := func(item int) bool {
		return slices.ContainsFunc(programs, func(program string) bool { return within(program, s.plan.host.Items[item].Name) })
	}
	if s.plan.sim.req.UnknownEffects && v.Unit.Resident && slices.ContainsFunc(items, hasProgram) {
		return "a command may have migrated the data of the service " + v.Name + ", and no restart would show that its old program still starts"
	}
	return ""
}

// servers returns the services that listen on a fixed TCP port. Unlike the clients of a VPN or the
// tools of a firewall, they are unlikely to be the cause of a lockout.
func (s *services) servers() map[string]bool {
	servers := map[string]bool{}
	listening, _ := system.AddPorts(slices.Clone(s.list))
	for _, v := range listening {
		servers[v.Name] = slices.ContainsFunc(v.Ports, func(port system.Port) bool { return !port.UDP && !port.Ephemeral })
	}
	return servers
}

// upgradedFiles returns the files of the packages whose versions the run changed.
func (s *services) upgradedFiles(ctx context.Context) map[string]bool {
	var names []string
	for i, it := range s.plan.host.Items {
		if it.Kind == wire.ChangePackage && !it.New && !it.Absent && s.plan.decided.Items[i].Verb == decide.Keep {
			names = append(names, it.Name)
		}
	}
	if names == nil {
		return nil
	}

	upgraded := map[string]bool{}
	for _, pkg := range system.ReadPackages(ctx, names) {
		for _, path := range pkg.Paths {
			upgraded[path] = true
			upgraded[aliasOf(path)] = true
		}
	}
	return upgraded
}

// replaced reports whether a program will not be the one that the service had before the run.
func (s *services) replaced(v *system.ServiceStatus, program string, upgraded map[string]bool) bool {
	p := s.plan
	newer := false
	target, _ := filepath.EvalSymlinks(program)
	for _, path := range []string{program, target} {
		// The links on the way count as well, and what the undo itself restores does not.
		for at := path; len(at) > 1; at = filepath.Dir(at) {
			if i, ok := p.index[subject{wire.ChangeCheckout, at}]; ok {
				return p.decided.Items[i].Verb == decide.Keep
			}
			if found, err := files.Find(at); err != nil || found.Dir {
				continue
			}

			file := subject{wire.ChangeFile, at}
			if i, ok := p.index[file]; ok && !upgraded[at] {
				return p.decided.Items[i].Verb == decide.Keep
			}

			changed := changeTime(at)
			outdated := v.Up() && changed.After(v.Unit.Started) && changed.After(s.began.Add(-lastCommands))
			newer = newer || upgraded[at] || ((changed.After(s.began) || outdated) && !s.later()[file].undo)
		}
	}
	return newer
}
