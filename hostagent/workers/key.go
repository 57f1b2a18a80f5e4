package workers

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"strings"
	"time"

	"volant/wire"
)

// Client names the controller and the session that a sub-task belongs to.
type Client struct {
	Controller string // its key; empty for a local session
	Session    string // its name
	// Keep is how long after its start root's worker that needed a password serves other sessions
	// with the same password. With 0 it ends with this session.
	Keep time.Duration
}

// workerKey tells which sub-tasks may share a worker: those of one controller that become
// the same user in the same way, with the same password.
type workerKey struct {
	controller string
	become     string
	// With a password: its salted hash, and either the only session or Client.Keep.
	password [sha256.Size]byte
	session  string
	keep     time.Duration
}

func (p *Pool) keyOf(o Client, b *wire.Become) workerKey {
	flags := "-"
	if b.Flags != nil {
		flags = "+" + *b.Flags
	}
	k := workerKey{controller: o.Controller, become: strings.Join(
		append([]string{b.Method, b.User, b.Exe, flags, b.Chdir, fmt.Sprint(b.Wrap)}, b.Prompts...), "\x00")}
	if b.Plugin != nil {
		k.become += "\x00" + b.Plugin.Line
	}
	if b.Password == "" {
		return k
	}
	k.password = sha256.Sum256([]byte(p.salt + b.Password))
	if o.Keep > 0 && cmp.Or(b.User, "root") == "root" { // others cannot see all of sudo's rules change
		k.keep = o.Keep
	} else {
		k.session = o.Session
	}
	return k
}
