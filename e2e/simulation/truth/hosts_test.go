package truth

import (
	"context"
	"crypto/ed25519"
	"fmt"
	"maps"
	"slices"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/relay"
	"volant/controller/server/runindex"
	"volant/controller/server/store"
)

// machine is what answers under the name of a host.
type machine struct {
	id      string
	created time.Time
	online  bool
	files   map[string]files   // by job
	before  map[*process]files // its undo data
	had     map[string]bool    // the jobs that have ever written to it
	rebuilt bool               // it has the name and the keys of an earlier machine
	seenBy  map[string]bool    // the jobs that have had a sign of this machine
	// lastWord has the jobs whose last run on it was a check that has missed it or has found that
	// another version would change it. That status stays until the next run.
	lastWord map[string]bool
	// missedRollbacks counts, by job, the rollbacks that have left a rejected version on it.
	missedRollbacks map[string]int

	reloadFails bool
	unloaded    map[string]bool // the jobs whose service has not loaded its files
}

// disguised reports whether no job has had a sign that the machine was rebuilt.
func (m *machine) disguised() bool { return m.rebuilt && len(m.seenBy) == 0 }

func (w *world) newMachine() *machine {
	return &machine{
		id: digest(w.next()), created: w.now(), online: true,
		files: map[string]files{}, before: map[*process]files{}, had: map[string]bool{}, seenBy: map[string]bool{},
		lastWord: map[string]bool{}, missedRollbacks: map[string]int{}, unloaded: map[string]bool{},
	}
}

// reachable requires w.mu, except on the goroutine of the test.
func (w *world) reachable(host string) bool {
	m := w.machines[host]
	return m != nil && m.online
}

func (w *world) connectedAgents() map[string]time.Time {
	w.mu.Lock()
	defer w.mu.Unlock()
	since := map[string]time.Time{}
	for host, e := range w.inventory {
		if e.enrolled() && w.reachable(host) {
			since[host] = time.Unix(1, 0)
		}
	}
	return since
}

// change changes the machines or the inventory.
func (w *world) change(do func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	do()
	w.changed = time.Now()
}

func (w *world) write(m *machine, job string, f files) {
	w.change(func() { m.files[job] = f })
	m.had[job] = true
}

// arrive adds a new machine to the dynamic inventory.
func (w *world) arrive(host, group string) {
	w.note("%s appears in the group %s", host, group)
	m := w.newMachine()
	variables := map[string]string{zone: "a", port: "80", "ansible_host": m.id}
	w.change(func() {
		w.machines[host] = m
		w.inventory[host] = entry{group: group, variables: variables}
	})
}

// enroll adds a new machine whose link admits it to the jobs of its group.
func (w *world) enroll(host, group string) { w.enrollAll([]string{host}, group) }

func (w *world) enrollAll(hosts []string, group string) {
	for _, host := range hosts {
		w.storeEnrollment(host, group)
	}
	w.writeEnrolled()
}

func (w *world) storeEnrollment(host, group string) {
	w.note("%s enrolls in the group %s", host, group)
	key, _, err := ed25519.GenerateKey(nil)
	w.must(err)
	h := model.EnrolledHost{Name: host, Agent: key, Groups: []string{group}, Seen: w.now(), Jobs: []string{project + "/" + base}}
	if group != db {
		h.Jobs = append(h.Jobs, project+"/"+group)
	}

	m := w.newMachine()
	w.change(func() { w.machines[host] = m })
	w.update(func(ctx context.Context, tx *store.Tx) error {
		link := &model.Enrollment{Hosts: 1, Created: w.now(), Expires: w.now().Add(time.Hour)}
		if err := tx.AddEnrollment(ctx, m.id, link); err != nil {
			return err
		}
		h.Link = link.ID
		return tx.AddEnrolledHost(ctx, h)
	})
}

// writeEnrolled does the work of the relay: it makes volant.enrolled agree with the database.
func (w *world) writeEnrolled() {
	hosts, err := w.db.EnrolledHosts(w.t.Context())
	w.must(err)
	w.change(func() {
		maps.DeleteFunc(w.inventory, func(_ string, e entry) bool { return e.enrolled() })
		for _, h := range hosts {
			e := entry{group: h.Groups[0], variables: map[string]string{}, enrollment: &h}
			for name, value := range h.Variables {
				e.variables[name] = fmt.Sprint(value)
			}
			w.inventory[h.Name] = e
		}
	})
	w.server.Inventories.Add(1)
	w.index.Changes.Add()
}

// depart ends a machine, and removes its host from the inventory.
func (w *world) depart(host string) {
	w.note("%s departs", host)
	enrolled := w.inventory[host].enrolled()
	w.change(func() {
		delete(w.machines, host)
		delete(w.inventory, host)
	})
	if enrolled {
		w.update(func(ctx context.Context, tx *store.Tx) error {
			_, err := tx.RemoveEnrolledHost(ctx, host, w.now())
			return err
		})
		w.writeEnrolled()
	}
}

// leave ends the machine of an enrolled host, which runs volant-agent leave first.
func (w *world) leave(host string) {
	w.note("%s leaves", host)
	h := *w.inventory[host].enrollment
	w.update(func(ctx context.Context, tx *store.Tx) error {
		if err := tx.AddLeftHost(ctx, h, w.now(), 24*time.Hour); err != nil {
			return err
		}
		return tx.ExpireHost(ctx, host, w.now(), w.now().Add(time.Minute))
	})
	w.change(func() { delete(w.machines, host) })
	w.writeEnrolled()
}

func (w *world) setOnline(host string, online bool) {
	w.note("%s is online: %t", host, online)
	w.change(func() { w.machines[host].online = online })
	w.lastOutage = time.Now()
}

// rebuild replaces the machine of a host with an empty one. An enrolled host has to enroll again.
func (w *world) rebuild(host string) {
	if e := w.inventory[host]; e.enrolled() {
		w.depart(host)
		w.wait(time.Second)
		w.enroll(host, e.group)
		return
	}

	w.note("%s is rebuilt", host)
	m := w.newMachine()
	m.rebuilt = true
	w.change(func() { w.machines[host] = m })
	if w.rules.watch && !w.server.Down() {
		w.reportLostAgent(host)
		m.seenBy[base] = true
	}
}

// empty removes all files of a host, which keeps its machine ID.
func (w *world) empty(host string) {
	w.note("%s is emptied", host)
	w.change(func() { clear(w.machines[host].files) })
}

// reportLostAgent does the work of the watch service.
func (w *world) reportLostAgent(host string) {
	w.update(func(ctx context.Context, tx *store.Tx) error {
		if err := runindex.NoteLostAgents(ctx, tx, project+"/"+base, map[string]time.Time{host: w.now()}, w.now()); err != nil {
			return err
		}
		return tx.PutWatchStatus(ctx, &model.WatchStatus{
			Project: project, Job: base, Host: host, Problem: "no resident agent", Updated: w.now(), AgentLost: w.now(),
		})
	})
	w.index.Changes.Add()
	w.after(5*time.Second, func() { w.checkLostAgent(host) })
}

// checkLostAgent repeats its request while another check is in the way. Like the watch service, it
// also waits for a run of the job on the host.
func (w *world) checkLostAgent(host string) {
	isBusy := slices.ContainsFunc(w.alive(), func(p *process) bool { return p.job == base && slices.Contains(p.hosts, host) })
	if !w.server.Down() && !isBusy {
		id, taken, err := w.server.Watch.SubmitCheck(w.t.Context(), project, base, []string{host})
		w.must(err)
		if len(taken) > 0 {
			w.hints[id] = true
			return
		}
	}
	w.after(5*time.Second, func() { w.checkLostAgent(host) })
}

// move puts a host into another group.
func (w *world) move(host, group string) {
	w.note("%s moves to the group %s", host, group)
	e := w.inventory[host]
	e.group = group
	w.setEntry(host, e)
}

// setVariable gives a variable of a host a new value.
func (w *world) setVariable(host, name string) {
	e := w.inventory[host]
	variables := map[string]string{}
	maps.Copy(variables, e.variables)
	variables[name] = fmt.Sprint(w.next())
	w.note("%s gets %s: %s", host, name, variables[name])
	e.variables = variables
	w.setEntry(host, e)
}

func (w *world) setEntry(host string, e entry) {
	if !e.enrolled() {
		w.change(func() { w.inventory[host] = e })
		return
	}

	hosts := &relay.Hosts{DB: w.db, Now: w.now, Changed: w.writeEnrolled}
	w.must(hosts.Configure(w.ana(), []string{host}, func(h *model.EnrolledHost) error {
		h.Groups = []string{e.group}
		h.Variables = model.HostVariables{}
		for name, value := range e.variables {
			h.Variables[name] = value
		}
		return nil
	}))
}
