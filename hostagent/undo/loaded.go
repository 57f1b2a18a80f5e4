package undo

import (
	"context"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"volant/hostagent/undo/decide"
	"volant/hostagent/undo/inputs"
	"volant/hostagent/undo/system"
	"volant/hostagent/undo/usage"
	"volant/wire"
)

// stillRuns begins the reason of a verbReport.
const stillRuns = "it still runs with the run's files: "

// disruptive are the services whose restart ends sessions.
var disruptive = []string{"dbus", "systemd-logind", "display-manager"}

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
	isNetwork := isAccessService(v.Name) && !v.Is("ssh") && !v.Is("sshd")
	switch {
	case s.losesUnit(v):
		return "its unit file is removed, and no task started it"
	case !mayControl(v.Name):
		return "only root can restart it"
	case isNetwork, slices.ContainsFunc(disruptive, v.Is):
		return "a restart would interrupt the network or sessions"
	}
	return ""
}

// losesUnit reports whether the plan removes the only unit file of a service.
func (s *services) losesUnit(v *system.ServiceStatus) bool {
	i, ok := s.plan.index[subject{wire.ChangeFile, v.Unit.File}]
	removed := ok && s.plan.host.Items[i].New && s.plan.decided.Items[i].Verb == decide.Restore
	return removed && missing("/lib/systemd/system/"+filepath.Base(v.Unit.File))
}
