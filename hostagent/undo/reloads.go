package undo

import (
	"context"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"volant/hostagent/baseline"
	"volant/hostagent/undo/decide"
	"volant/hostagent/undo/system"
	"volant/hostagent/undo/usage"
	"volant/wire"
)

// compareEvery is the time between two comparisons of the addresses of a reloaded service.
const compareEvery = 500 * time.Millisecond

// rejectedReload is the difference of a service that has kept its workers.
const rejectedReload = "it has not accepted the reload, and still runs with the settings that it had"

// reloaded returns the services that the undo only reloads, if ports or workers show the effect.
// It has to precede the restoration, since it reads the run's content.
func (t *transaction) reloaded() (list []baseline.Reloaded) {
	s := t.services
	comparesPorts := !t.req.Lockout && s.beforeRun != nil && len(s.beforeRun.Listeners) > 0
	for i := range s.list {
		v := &s.list[i]
		onlyReloaded := t.does(v.Name, verbReload) && !t.does(v.Name, verbStart, verbRestart, verbStop, verbRemove)
		if !onlyReloaded {
			continue
		}

		r := baseline.Reloaded{Name: v.Name}
		if comparesPorts && s.ranBefore(v) {
			r = s.namedPorts(v)
		}
		r.Workers = nginxWorkers(t.plan.processes(), v.Name)
		if len(r.Ports) > 0 || len(r.Workers) > 0 {
			list = append(list, r)
		}
	}
	return list
}

// nginxWorkers returns the IDs of the workers of a service. A running nginx rejects some changes
// that pass its test, such as another key of a shared zone, and its reload succeeds anyway.
func nginxWorkers(processes []usage.Process, service string) (workers []int) {
	for _, p := range processes {
		if p.Unit == service+".service" && strings.HasPrefix(strings.Join(p.Args, " "), "nginx: worker process") {
			workers = append(workers, p.PID)
		}
	}
	return workers
}

// namedPorts finds the ports, of those that are or were open, in the restored files of a service.
func (s *services) namedPorts(v *system.ServiceStatus) baseline.Reloaded {
	r := baseline.Reloaded{Name: v.Name}
	listeners, _ := system.ReadListeners()
	listeners = append(listeners, s.beforeRun.Listeners...)
	budget := maxMentionBytes
	for _, i := range s.restoredSettings(v) {
		if budget <= 0 {
			break
		}
		old, now := s.versions(i)
		budget -= max(len(old)+len(now), minMentionCost)

		oldWords, words := decide.Words(old), decide.Words(now)
		for _, l := range listeners {
			inOld, inRun := namesPort(oldWords, l.Port), namesPort(words, l.Port)
			if (inOld || inRun) && !slices.Contains(r.Ports, l.Port.Number) {
				r.Ports = append(r.Ports, l.Port.Number)
			}
			if inOld && !inRun && decide.MayListenOn(old, l.Port.Number) && !slices.Contains(r.Regained, l.Port.Number) {
				r.Regained = append(r.Regained, l.Port.Number)
			}
		}
	}
	return r
}

// restoredSettings is changedInputs, and for an init script also the restored files that it names.
func (s *services) restoredSettings(v *system.ServiceStatus) []int {
	items := s.changedInputs(v)
	if !system.IsScript(v.Name) {
		return items
	}

	for _, word := range decide.Words(readStart(v.Name)) {
		if i, ok := s.plan.index[subject{wire.ChangeFile, word}]; ok && s.plan.decided.Items[i].Verb == decide.Restore {
			items = append(items, i)
		}
	}
	return items
}

// readTarget is readStart for a path that may be a link.
func readTarget(path string) []byte {
	target, _ := usage.Follow(path)
	return readStart(target)
}

func namesPort(sortedWords []string, port system.Port) bool {
	_, found := slices.BinarySearch(sortedWords, strconv.Itoa(int(port.Number)))
	return found
}

// differences returns how a service listens differently than before the run, for no known reason.
func (s *services) differences(r *baseline.Reloaded) []baseline.Difference {
	now, known := system.ReadListeners()
	if !known || s.beforeRun == nil {
		return nil
	}

	listening, _ := system.AddPorts([]system.ServiceStatus{{Name: r.Name}})
	daemon := baseline.Find(listening, filepath.Base(r.Name)+system.ProcessSuffix) // without systemd
	list := r.Differences(s.beforeRun.Listeners, now, slices.Concat(listening[0].Ports, daemon.Ports))
	if len(list) == 0 {
		return nil
	}

	newer := s.newerWords(baseline.Find(s.list, r.Name))
	return slices.DeleteFunc(list, func(d baseline.Difference) bool { return !d.Missing && namesPort(newer, d.Port) })
}

// newerWords returns the sorted words of a service's configuration that is newer than the run's
// start and stays, such as another site on the same port.
func (s *services) newerWords(v *system.ServiceStatus) (words []string) {
	p := s.plan
	budget := maxMentionBytes
	for _, file := range p.surroundings().files {
		i, ofRun := p.index[subject{wire.ChangeFile, file}]
		restored := ofRun && p.decided.Items[i].Verb != decide.Keep
		if budget <= 0 || restored || !decide.IsConfig(file) || !changeTime(file).After(s.began) || !s.reads(v, file) {
			continue
		}
		content := readStart(file)
		budget -= max(len(content), minMentionCost)
		words = append(words, decide.Words(content)...)
	}
	slices.Sort(words)
	return words
}

// lastingDifference gives a service time to follow its files. It returns what then still differs,
// and whether that is because the service has rejected the reload.
func (t *transaction) lastingDifference(ctx context.Context, r *baseline.Reloaded) (_ string, rejected bool) {
	startsOther := slices.ContainsFunc(t.Actions, func(a serviceAction) bool { return a.starts() && a.Name != r.Name })
	began := time.Now()
	for {
		list := t.services.differences(r)
		var difference string
		switch {
		case len(list) > 0:
			difference = list[0].String()
		case len(r.Workers) > 0 && r.Rejected(nginxWorkers(usage.Processes(), r.Name)):
			difference = rejectedReload
		default:
			return "", false
		}

		limit := t.store.settle
		allClosed := len(list) > 0 && !slices.ContainsFunc(list, func(d baseline.Difference) bool { return !d.Closed })
		if allClosed && startsOther && !t.does(r.Name, verbRestart) { // the other one may be slow to open them
			limit = baseline.Patience
		}
		if time.Since(began) >= limit || !pause(ctx, compareEvery) {
			return difference, len(list) == 0
		}
	}
}

// restartAfterReloads restarts the services whose reload has not taken effect.
func (t *transaction) restartAfterReloads(ctx context.Context) error {
	if t.req.Lockout { // it could put nothing back if the restart failed
		return nil
	}

	failed := func(it wire.UndoItem) bool { return it.Status == wire.UndoFailed && ofService(it.Change.Kind) }
	for i := range t.Reloaded {
		r := &t.Reloaded[i]
		if t.opt.Check || t.does(r.Name, verbRestart) || slices.ContainsFunc(t.items, failed) {
			continue
		}
		leftOut := func(it wire.UndoItem) bool {
			return it.Action == wire.UndoNotReloaded && baseline.Find(t.services.list, r.Name).Is(it.Change.Name)
		}
		if slices.ContainsFunc(t.items, leftOut) {
			r.Workers = nil
		}

		difference, _ := t.lastingDifference(ctx, r)
		if difference == "" || ctx.Err() != nil || t.services.riskOfRestart(ctx, r.Name) != "" {
			continue
		}
		if err := t.addRestart(ctx, r.Name, "its reload did not take effect"); err != nil {
			return err
		}
	}
	return nil
}

// riskOfRestart returns why the undo does not restart a service in place of a reload, or "".
func (s *services) riskOfRestart(ctx context.Context, name string) string {
	v := baseline.Find(s.list, name)
	if edited := s.pendingEdits(ctx, v, true); len(edited) > 0 {
		return "a restart would also load the later edit of " + edited[0]
	}
	return s.restartObstacle(v)
}

// compared returns the services whose addresses this undo or an earlier one should bring back.
func (t *transaction) compared() (list []baseline.Reloaded) {
	if !t.opt.Check {
		list = slices.Clone(t.Reloaded)
	}
	for _, r := range t.Unresolved.Differing {
		listed := slices.ContainsFunc(list, func(other baseline.Reloaded) bool { return other.Name == r.Name })
		if !listed && !t.settles(r.Name) {
			list = append(list, r)
		}
	}
	return list
}

// reportDifferences adds an item for each reloaded service that still differs from before the run,
// and notes it as unresolved.
func (t *transaction) reportDifferences(ctx context.Context) {
	compared := t.compared()
	t.Unresolved.Differing = nil
	for i := range compared {
		r := &compared[i]
		if failureOf(t.Failures, r.Name) != nil { // it cannot be compared until it works
			t.Unresolved.Differing = append(t.Unresolved.Differing, *r)
			continue
		}
		reason, rejected := t.lastingDifference(ctx, r)
		if reason == "" {
			continue
		}

		t.Unresolved.Differing = append(t.Unresolved.Differing, *r)
		what := "addresses"
		if rejected {
			what = "settings"
		}
		if risk := t.services.riskOfRestart(ctx, r.Name); risk != "" && !t.does(r.Name, verbRestart) {
			reason += "; " + risk
		}
		private := t.serviceEntry(wire.ChangeReload, r.Name).Private
		if private {
			reason = "they are not as before the run"
		}
		e := &entry{Kind: wire.ChangeExternal, Name: what + " of the service " + r.Name, Reversal: wire.ReversalNone, Private: private}
		t.report(e, outcome{err: notReversed(reason)})
	}
}

// versions returns the content to which an item led before the run, and that to which it leads now.
func (s *services) versions(item int) (old, now []byte) {
	p := s.plan
	name := p.host.Items[item].Name
	chain := p.sim.chains[subject{wire.ChangeFile, name}]
	old, _ = p.oldContent(chain)
	if len(chain) > 0 && chain[0].oldTarget() != "" {
		old = readTarget(chain[0].oldTarget())
	}
	return old, readTarget(name)
}
