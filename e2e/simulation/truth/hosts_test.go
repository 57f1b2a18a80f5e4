package truth

import (
	"context"
	"crypto/ed25519"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/relay"
	"volant/controller/server/status/runindex"
	"volant/controller/server/storage/store"
)

// machine is what answers under the name of a host.
type machine struct {
	id      string
	created time.Time
	online  bool
	files   map[string]files    // by directory
	edits   map[*process][]edit // its undo data
	had     map[string]bool     // the jobs that have ever written to it
	rebuilt bool                // it has the name and the keys of an earlier machine
	seenBy  map[string]bool     // the jobs that have had a sign of this machine
	// lastWord has the jobs whose last run on it was a check that has missed it or has found that
	// another version would change it. That status stays until the next run.
	lastWord map[string]bool

	// The rest is by job too. edited says that someone else has written one of the job's files, and
	// unseen that this was by hand and that no run of the job has evaluated it yet.
	edited, unseen map[string]bool
	proof          map[string]*process // see world.noteProof
	skipped        map[string]bool     // the last check has skipped a command

	reloadFails bool
	unloaded    map[string]bool // the jobs whose service has not loaded its files
}

// disguised reports whether no job has had a sign that the machine was rebuilt.
func (m *machine) disguised() bool { return m.rebuilt && len(m.seenBy) == 0 }

func (w *world) newMachine() *machine {
	return &machine{
		id: digest(w.next()), created: w.now(), online: true,
		files: map[string]files{}, edits: map[*process][]edit{}, had: map[string]bool{}, seenBy: map[string]bool{},
		lastWord: map[string]bool{}, unloaded: map[string]bool{},
		edited: map[string]bool{}, unseen: map[string]bool{}, proof: map[string]*process{}, skipped: map[string]bool{},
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
	w.disturb()
}

// read returns the content of a file.
func (w *world) read(at place) (text string, exists bool) {
	if m := w.machines[at.host]; m != nil {
		text, exists = m.files[at.dir][at.name]
	}
	return text, exists
}

// write writes a file, or removes it.
func (w *world) write(at place, text string, exists bool) {
	m := w.machines[at.host]
	f := files{}
	maps.Copy(f, m.files[at.dir])
	f[at.name] = text
	if !exists {
		delete(f, at.name)
	}

	w.mu.Lock()
	defer w.mu.Unlock()
	m.files[at.dir] = f
	w.changed = time.Now()
}

// byHand is the content of a file that someone has edited.
const byHand = "edited"

// edit changes a file of a job by hand.
func (w *world) edit(host, job, name string) {
	w.note("the %s of %s is edited on %s", name, job, host)
	w.write(place{host, job, name}, byHand, true)
	w.machines[host].edited[job] = true
	w.disturb()
}

// arrive adds a new machine to the dynamic or the static inventory.
func (w *world) arrive(host, group string) {
	w.note("%s appears in the group %s", host, group)
	m := w.newMachine()
	variables := map[string]string{zone: "a", port: "80", "ansible_host": m.id}
	w.change(func() {
		w.machines[host] = m
		w.inventory[host] = entry{group: group, variables: variables}
	})
	if w.rules.static {
		w.must(os.WriteFile(filepath.Join(w.git.Dir, hostsFile), []byte(w.inventory.text()), 0o600))
		w.publish("Add " + host)
	}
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
	for _, job := range jobs {
		w.machines[host].edited[job] = true
	}
}

// reportLostAgent does the work of the watch service.
func (w *world) reportLostAgent(host string) {
	w.disturb()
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
