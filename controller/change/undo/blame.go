package undo

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"volant/actions"
	"volant/controller/change"
	"volant/controller/engine/run"
	"volant/controller/link/reach"
	"volant/controller/project/inventory"
	"volant/controller/report/events"
	"volant/controller/report/record"
	"volant/internal/py/value"
	"volant/wire"
)

// maxHistory is how many of the latest records that name a host are searched for its logins.
const maxHistory = 500

// History is what the records say about reaching a host.
type History struct {
	Host   string
	Last   *Plan // the outline of the latest run with the host; nil if there is none
	listed bool  // the inventory of that run had the host
	logins []change.Login
}

// HistoryOf searches the latest records for a host. It skips those that cannot be read.
func HistoryOf(dir record.Dir, host string) (*History, error) {
	ids, err := dir.IDs()
	if err != nil {
		return nil, err
	}
	h := &History{Host: host}
	found := 0
	for _, id := range ids {
		e, err := dir.EntryWith(id, host)
		if err != nil || e == nil || e.Outline.Hosts == nil {
			continue
		}
		part := e.Host(host)
		if !part.Listed && !part.Reached {
			continue
		}
		if h.Last == nil {
			h.Last, h.listed = &Plan{Summary: e.Outline, dir: e.Outline.Dir}, part.Listed
		}
		if slices.ContainsFunc(part.Accounts, h.lacks) {
			logins, _ := e.Outline.ReadLogins(host) // the record may have been removed meanwhile
			for _, l := range logins {
				h.add(change.Login{Login: l.Login, Address: l.Address})
			}
		}
		if found++; found == maxHistory {
			break
		}
	}
	return h, nil
}

// lacks reports whether no known login leads to the store of an account.
func (h *History) lacks(a record.Account) bool {
	return !slices.ContainsFunc(h.logins, func(l change.Login) bool {
		return l.BecomeUser == a.BecomeUser && (a.Becomes || l.User == a.User)
	})
}

// add keeps the first login of each user.
func (h *History) add(logins ...change.Login) {
	for _, l := range logins {
		if l.NotUndoable == "" && h.lacks(l.Account()) {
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
		if len(h.logins) == 0 || h.listed {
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
	all.add(h.logins...)
	if r.Become {
		for _, user := range []string{"root", cmp.Or(r.BecomeUser, "root")} {
			plain.BecomeMethod, plain.BecomeUser = r.BecomeMethod, user
			all.add(plain)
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
