package watch

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"volant/hostagent/dbus"
	"volant/hostagent/modules/services"
	"volant/wire"
)

const errSystemd = failure("systemd does not respond")

// maxSignals bounds the units that are noted one by one between two rounds.
const maxSignals = 1000

// readUnit reads whether a unit of the system is enabled and, unless shallow, whether it runs.
func (p *pass) readUnit(r *reading, name string, shallow bool) error {
	if strings.ContainsAny(name, "/*?[\x00") {
		return unwatched("it is not the name of a system unit")
	}
	if !services.UnitSuffixes[filepath.Ext(name)] {
		name += ".service"
	}
	if !p.once(r, wire.ChangeUnit, p.markSystemd) {
		return r.err
	}
	var unit dbus.Properties
	var err error
	if !strings.Contains(name, "@.") { // a template is only a file
		if unit, err = dbus.Unit(name); errors.Is(err, dbus.ErrRejected) {
			return failure("systemd rejects the unit")
		}
	}
	enabled := ""
	if err == nil {
		enabled, err = dbus.FileState(name)
	}
	if err != nil && !errors.Is(err, dbus.ErrRejected) {
		p.common[wire.ChangeUnit].err = errSystemd // the other units need not wait as long
		return errSystemd
	}
	// Signals name a unit by its ID, not by an alias.
	r.marks = append(r.marks, p.notifier.mark(p.notifier.bus, dbus.UnitPath(services.PlainText(unit["Id"]))))
	if enabled == "generated" { // from an init script
		links, _ := filepath.Glob("/etc/rc?.d/S??" + strings.TrimSuffix(name, ".service")) // a bad pattern finds nothing
		enabled += strings.Join(links, " ")
	}
	if shallow {
		r.state = sum(enabled)
		return nil
	}
	active := services.PlainText(unit["ActiveState"])
	// A unit has a job during a restart, and from the start of the boot until it runs.
	r.busy = active == "deactivating" || strings.Contains(unit["Job"], "/job/")
	switch active {
	case "active", "activating", "reloading", "refreshing":
		r.state = sum("running " + enabled)
	default:
		r.state = sum("stopped " + enabled)
	}
	return nil
}

// markSystemd marks the connection to systemd and the directories with the links that enable and mask units.
func (p *pass) markSystemd(r *reading) error {
	if _, err := os.Stat("/run/systemd/system"); err != nil {
		return unwatched("the host does not run systemd")
	}
	r.marks = append(r.marks, p.notifier.mark(p.notifier.bus, itself))
	for _, dir := range []string{"/etc/systemd/system", "/run/systemd/system"} {
		n, err := p.resolve(r, dir, nil)
		var names []string
		if err == nil && n.is(fs.ModeDir) {
			names, err = p.list(r, n.path)
		}
		if err != nil {
			return err
		}
		for _, name := range names {
			if ext := filepath.Ext(name); ext == ".wants" || ext == ".requires" || ext == ".upholds" {
				_, _ = p.markIn(r, filepath.Join(n.path, name), anyEntry, entryEvents) // systemctl also causes a signal
			}
		}
	}
	manager, err := dbus.Manager()
	if err != nil {
		return errSystemd
	}
	if services.PlainText(manager["SystemState"]) == "stopping" { // a shutdown stops everything
		return errBusy
	}
	return nil
}

// listen passes on the signals of systemd, and reconnects until ctx ends.
func (w *Watcher) listen(ctx context.Context) {
	const firstDelay = 250 * time.Millisecond
	for delay := firstDelay; ; delay = min(2*delay, time.Minute) {
		_ = dbus.Listen(ctx, func(path string) { // reading the units shows what is wrong
			delay = firstDelay
			w.signal(path)
		})
		if delay == firstDelay {
			w.signal("")
		}
		select {
		case <-time.After(delay):
		case <-ctx.Done():
			return
		}
	}
}

func (w *Watcher) signal(path string) {
	w.mu.Lock()
	if len(w.signals) >= maxSignals {
		path = ""
	}
	w.signals[path] = true
	w.mu.Unlock()
	w.interrupt()
}
