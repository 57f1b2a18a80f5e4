package undo

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"volant/actions"
	"volant/controller/change"
	"volant/controller/events"
	"volant/controller/inventory"
	"volant/controller/reach"
	"volant/controller/record"
	"volant/controller/run"
	"volant/internal/py/value"
	"volant/wire"
)

// maxHistory is how many of the latest records are searched for a host.
const maxHistory = 500

// History is what the records say about reaching a host.
type History struct {
	Host   string
	Last   *Plan // the latest run with the host; nil if there is none
	logins []change.Login
}

// HistoryOf searches the latest records for a host. It skips those that cannot be read.
func HistoryOf(dir record.Dir, host string) (*History, error) {
	ids, err := dir.IDs()
	if err != nil {
		return nil, err
	}
	h := &History{Host: host}
	for _, id := range ids[:min(len(ids), maxHistory)] {
		s, err := dir.Summary(id)
		if err != nil || s.Hosts == nil {
			continue
		}
		list, err := change.List(s.Path)
		if err != nil {
			continue
		}
		i := slices.IndexFunc(list.Hosts, func(l *change.Host) bool { return l.Name == host })
		if h.Last == nil && (i >= 0 || slices.Contains(s.Hosts.Hosts, host)) {
			h.Last = &Plan{Summary: s, dir: s.Dir}
		}
		if i >= 0 {
			h.add(list.Hosts[i].Logins)
		}
	}
	return h, nil
}

// add keeps the first login of each user.
func (h *History) add(logins []change.Login) {
	for _, l := range logins {
		same := func(k change.Login) bool {
			return k.BecomeUser == l.BecomeUser && (l.BecomeMethod != "" || k.User == l.User)
		}
		if l.NotUndoable == "" && !slices.ContainsFunc(h.logins, same) {
			h.logins = append(h.logins, l)
		}
	}
}

// Finding is what the stores of a host know about a file.
type Finding struct {
	Blame *wire.Blame // the latest change; nil if none is known
	// Read are the users whose stores were read. Unread says why the others were not.
	Read, Unread []string
	Unreachable  bool
}

// Blame asks the stores of a host for the last change of a file. p has read its inventory. given
// are the login options that take precedence over the recorded logins.
func Blame(ctx context.Context, p *run.Project, r run.Request, given reach.Login, h *History, playbookDir, path string) (*Finding, error) {
	via := route{given: given, locate: p.Absolute}
	via.added = !slices.ContainsFunc(p.Inventory.Hosts(), func(known *inventory.Host) bool { return known.Name == h.Host })
	if via.added {
		if len(h.logins) == 0 || slices.Contains(h.Last.Hosts.Hosts, h.Host) {
			return nil, fmt.Errorf("the host %q is not in the inventory; specify one with -i", h.Host)
		}
		if _, err := p.Inventory.AddHost(h.Host, nil, value.NewDict(0)); err != nil {
			return nil, err
		}
	}
	p.Inventory.Only([]string{h.Host})
	f, source := &Finding{}, &plays{}
	r.Task = &run.Task{Module: wire.UndoModule, Pattern: "all", Dir: playbookDir, Action: func(ctx context.Context, r *actions.Run) (actions.Result, error) {
		f.search(ctx, exact(asker(r, source), p, h.Host), h.candidates(via, r), path)
		return value.NewDict(0), nil
	}}
	prepared, err := p.PrepareTask(ctx, nil, r)
	if err != nil {
		return nil, err
	}
	defer prepared.Close()
	source.prepared = prepared
	_, err = prepared.RunTask(ctx, func(bus *events.Bus) error {
		bus.Add(f)
		return nil
	})
	return f, err
}

// candidates are the recorded logins, and those of the login user and the configured become users.
func (h *History) candidates(via route, r *actions.Run) (out []*login) {
	var plain change.Login
	if len(h.logins) > 0 {
		plain = h.logins[0]
		plain.BecomeMethod, plain.BecomeUser, plain.BecomeExe, plain.BecomeFlags = "", "", "", ""
	}
	all := &History{logins: []change.Login{plain}}
	all.add(h.logins)
	if r.Become {
		for _, user := range []string{"root", cmp.Or(r.BecomeUser, "root")} {
			plain.BecomeMethod, plain.BecomeUser = r.BecomeMethod, user
			all.add([]change.Login{plain})
		}
	}
	for _, l := range all.logins {
		out = append(out, via.login(l))
	}
	return out
}

// exact repeats a request with the run's keys where the host needs them to compare the file. Without
// them, any change of the inode counts.
func exact(next ask, p *run.Project, host string) ask {
	return func(ctx context.Context, via *login, req wire.UndoRequest) (*wire.UndoReply, error) {
		reply, err := next(ctx, via, req)
		if err != nil || reply.Blame == nil || len(reply.Keys) == 0 {
			return reply, err
		}
		if keys, err := readKeys(p); err == nil {
			for _, file := range reply.Keys {
				if key, err := keys.Unwrap(file, reply.Blame.Run, host); err == nil { // else another controller made the run
					req.Keys = append(req.Keys, key)
				}
			}
		}
		if len(req.Keys) == 0 {
			return reply, nil
		}
		return next(ctx, via, req)
	}
}

func (f *Finding) search(ctx context.Context, ask ask, logins []*login, path string) {
	for _, via := range logins {
		user := cmp.Or(via.owner(), "the login user")
		reply, err := ask(ctx, via, wire.UndoRequest{Op: wire.UndoBlame, Path: path})
		if err != nil {
			f.Unread = append(f.Unread, fmt.Sprintf("%s: %s", user, err))
			f.Unreachable = f.Unreachable || errors.As(err, new(*actions.Unreachable))
			continue
		}
		if !slices.Contains(f.Read, user) {
			f.Read = append(f.Read, user)
		}
		if reply.Incomplete != "" {
			f.Unread = append(f.Unread, fmt.Sprintf("%s: %s", user, reply.Incomplete))
		}
		if b := reply.Blame; b != nil && (f.Blame == nil || b.Time > f.Blame.Time) {
			f.Blame = b
		}
	}
	f.Unreachable = f.Unreachable && len(f.Read) == 0
}

// Event notes a failure before the action, such as an error in the host's variables. It implements events.Callback.
func (f *Finding) Event(e events.Event) {
	if r, ok := e.(events.Result); ok && r.Status != events.OK {
		f.Unread = append(f.Unread, "any user: "+failure(r))
	}
}
