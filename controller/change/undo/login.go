package undo

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"volant/actions"
	"volant/controller/change"
	"volant/controller/link/reach"
	"volant/controller/report/record"
	"volant/internal/atomicfile"
)

// login is one way to reach a store of a host.
type login struct {
	change.Login
	variables []actions.LoginVariable
	err       error  // why it cannot be used
	hint      string // added to its errors
	completed bool   // see plays.complete
	used      bool   // the record has changes of its user
	standsIn  bool   // --become added it, to reach the store of a login that has changed
	account   string // that has logged in; the inventory and options may replace the recorded one
}

// owner is the user whose store the login reaches; "" if that is left to ssh or the become method.
func (l *login) owner() string {
	if l.BecomeMethod != "" {
		return l.BecomeUser
	}
	return l.User
}

// explain adds to an error whose store it is about.
func (l *login) explain(err error) error {
	if l.hint != "" {
		err = fmt.Errorf("%w%s", err, l.hint)
	}
	if errors.As(err, new(*actions.Unreachable)) && strings.Contains(strings.ToLower(err.Error()), "connection refused") {
		return fmt.Errorf("%w; if sshd has moved, set ansible_port in the inventory or with -e", err)
	}
	if l.BecomeMethod == "" || errors.As(err, new(*actions.Unreachable)) {
		return err
	}
	if text := strings.ToLower(err.Error()); strings.Contains(text, "missing") && strings.Contains(text, "password") {
		return fmt.Errorf("becoming %s needs a password, which records do not keep; pass it with -K, or as ansible_become_password with -e: %w", l.BecomeUser, err)
	}
	return fmt.Errorf("as %s: %w", l.BecomeUser, err)
}

// lacksUser reports whether err is how a become method says that its user does not exist.
func (l *login) lacksUser(err error) bool {
	messages := []string{"unknown user", "user '" + l.BecomeUser + "' not found", "user " + l.BecomeUser + " does not exist"}
	return l.BecomeMethod != "" && slices.ContainsFunc(messages, func(m string) bool { return strings.Contains(err.Error(), m) })
}

// loginChanged reports whether the account that the run began with is known, and is not among
// those that work now.
func loginChanged(logins []*login, working []string) bool {
	if len(logins) == 0 {
		return false
	}

	first := logins[0].User
	known := first != "" && !strings.Contains(first, record.Hidden)
	return known && !slices.Contains(working, first)
}

func lacksStore(err error) bool { return errors.As(err, new(actions.NoStore)) }

// route is what decides how a recorded login is repeated, besides the login itself.
type route struct {
	given  reach.Login         // the options of the command line, which take precedence
	locate func(string) string // see Plan.Locate
	// added says that the inventory lacks the host, so that only the record tells how to reach it.
	added bool
}

// login turns a recorded login into variables. A value has the precedence that it had in the run.
func (r route) login(l change.Login) *login {
	out := &login{Login: l}
	if l.Play.File != "" {
		out.Play.File, out.Play.Dir = r.locate(l.Play.File), r.locate(l.Play.Dir)
	}
	set := func(v string, rank actions.Rank, names ...string) {
		if v != "" && !strings.Contains(v, record.Hidden) {
			out.variables = append(out.variables, actions.LoginVariable{Names: names, Value: v, Rank: rank})
		}
	}
	field := func(name, v, given string) {
		rank := actions.BelowInventory
		if r.added || slices.Contains(strings.Fields(l.Overridden), name) {
			rank = actions.BelowExtraVars
		}
		set(cmp.Or(given, v), rank, reach.LoginVariables[name]...)
	}
	key := ""
	if l.KeyFile != "" && atomicfile.Descriptor(l.KeyFile) < 0 {
		if _, err := os.Stat(r.locate(l.KeyFile)); err == nil {
			key = r.locate(l.KeyFile)
		}
	}
	plugin := l.Connection[strings.LastIndexByte(l.Connection, '.')+1:]
	field("address", strings.TrimPrefix(l.Address, plugin+":"), "")
	field("connection", l.Connection, r.given.Connection)
	field("user", l.User, r.given.User)
	field("private_key_file", key, r.given.PrivateKey)
	if l.Port != 0 {
		field("port", fmt.Sprint(l.Port), "")
	}
	if r.added && (l.Untrusted || strings.Contains(l.Address, record.Hidden)) {
		out.err = errors.New("the run added this host, and the record does not have its address; pass an inventory that has it with -i")
	}

	out.variables = append(out.variables, actions.LoginVariable{Names: []string{"ansible_become"}, Value: l.BecomeMethod != "", Rank: actions.AboveAll})
	if l.BecomeMethod == "" {
		return out
	}
	method, user := cmp.Or(r.given.BecomeMethod, l.BecomeMethod), l.BecomeUser
	if strings.Contains(user, record.Hidden) {
		if user = r.given.BecomeUser; user == "" {
			out.err = errors.New("the record does not have the name of this become user, because it came from a secret or from -e; pass it with --become-user")
		}
	}
	own := "ansible_" + method[strings.LastIndexByte(method, '.')+1:]
	set(method, actions.AboveAll, "ansible_become_method")
	set(user, actions.AboveAll, "ansible_become_user", own+"_user")
	if method == l.BecomeMethod {
		set(l.BecomeExe, actions.BelowExtraVars, "ansible_become_exe", own+"_exe")
		set(l.BecomeFlags, actions.BelowExtraVars, "ansible_become_flags", own+"_flags")
	}
	return out
}

// logins returns the logins that may reach undo data of a host.
func (r route) logins(h *hostPlan) []*login {
	if h.reverted != nil {
		return r.logins(h.reverted)
	}

	var all []*login
	owners := map[string]bool{}
	for _, l := range h.logins {
		if l.NotUndoable != "" {
			continue
		}
		via := r.login(l)
		for _, s := range h.steps {
			if s.User == l.BecomeUser && len(s.Changes)+s.Omitted > 0 {
				via.used, owners[via.owner()] = true, true
			}
		}
		all = append(all, via)
	}
	all = slices.DeleteFunc(all, func(l *login) bool { return !h.unsure && !owners[l.owner()] })
	if len(all) > 0 && r.given.Become { // for a host whose login has changed since the run
		extra := all[0].Login
		extra.BecomeMethod, extra.BecomeUser = cmp.Or(r.given.BecomeMethod, "sudo"), cmp.Or(r.given.BecomeUser, "root")
		if !slices.ContainsFunc(all, func(l *login) bool { return l.BecomeUser == extra.BecomeUser }) {
			extra.BecomeExe, extra.BecomeFlags = "", ""
			via := r.login(extra)
			via.standsIn = true
			all = append(all, via)
		}
	}
	return all
}
