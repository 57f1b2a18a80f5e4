package record

import (
	"context"
	"slices"
	"sync"
)

const typeLogins = "logins"

// Login is how a run reached hosts and whom it became there. It has no password. Empty fields were
// left to ssh or to the become method. A secret in a field is replaced by Hidden.
type Login struct {
	Connection string `json:"connection,omitempty"`
	User       string `json:"user,omitempty"`
	Port       int    `json:"port,omitempty"`
	KeyFile    string `json:"private_key_file,omitempty"`
	// Overridden names, separated by spaces, the fields above and "address" if a variable that is not the
	// inventory's set them, such as one of the play or of -e.
	Overridden string `json:"overridden,omitempty"`
	// Play is the first play with this login. Its variables may have the passwords.
	Play PlayRef `json:"play,omitzero"`
	// Untrusted says that data from a managed host chose the address or one of the fields above. They are
	// left out, and only a host of the inventory may be reached, as the inventory says.
	Untrusted bool `json:"untrusted,omitempty"`
	// BecomeMethod is empty if modules ran as the login user.
	BecomeMethod string `json:"become_method,omitempty"`
	BecomeUser   string `json:"become_user,omitempty"`
	BecomeExe    string `json:"become_exe,omitempty"`
	BecomeFlags  string `json:"become_flags,omitempty"`
	// NotUndoable says why sub-tasks of this login keep no undo data, if that is known before connecting.
	NotUndoable string `json:"not_undoable,omitempty"`
	OffHost     bool   `json:"off_host,omitempty"` // as in Changes
}

// PlayRef names a play of a playbook file.
type PlayRef struct {
	File string `json:"file"`
	Dir  string `json:"directory"`
	Key  string `json:"key"` // see playbook.PlayKey
}

// Logins says that the run may change hosts through a login. It is in the file before the first such
// sub-task is sent, so the record of a killed run has it.
type Logins struct {
	Login
	Hosts []string `json:"hosts"`
	// Addresses has the address of each of Hosts, "" where that is its name. It is absent if all are "".
	Addresses []string `json:"addresses,omitempty"`
}

func (*Logins) kind() string { return typeLogins }

// ReadLogins returns the logins of the record to one host, in order.
func (s *Summary) ReadLogins(host string) (logins []LoginKey, _ error) {
	r, err := Open(s.Path)
	if err != nil {
		return nil, err
	}
	defer r.Close() //nolint:errcheck // only read
	for {
		line, err := r.nextOf(typeLogins)
		l, ok := line.(*Logins)
		if !ok || err != nil {
			return logins, err
		}
		if i := slices.Index(l.Hosts, host); i >= 0 {
			login := LoginKey{Host: host, Login: l.Login}
			if i < len(l.Addresses) {
				login.Address = l.Addresses[i]
			}
			logins = append(logins, login)
		}
	}
}

// LoginKey identifies a login to one host.
type LoginKey struct {
	Host, Address string
	Login
}

// logins collects the logins of concurrent hosts, so that they share a line and a write.
type logins struct {
	mu      sync.Mutex // guards what follows
	known   map[LoginKey]*LoginBatch
	pending *LoginBatch
}

// LoginBatch is a set of logins that are written together.
type LoginBatch struct {
	r       *Recorder
	lines   map[Login]*Logins
	order   []*Logins
	once    sync.Once
	written <-chan struct{} // set by once
}

// Login notes a login. complete is called for a new one, and may change it. The caller connects and
// then calls Wait on the result.
func (r *Recorder) Login(key LoginKey, complete func(*LoginKey)) *LoginBatch {
	s := &r.logins
	s.mu.Lock()
	b := s.known[key]
	s.mu.Unlock()
	if b != nil {
		return b
	}
	l := key
	complete(&l)
	secrets := r.Secrets.of(l.Host)
	for _, text := range []*string{&l.Address, &l.User, &l.KeyFile, &l.BecomeUser, &l.BecomeExe, &l.BecomeFlags, &l.Play.Key} {
		*text = secrets.keptTo(*text, maxChangeName)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.known == nil {
		s.known = map[LoginKey]*LoginBatch{}
	}
	if b = s.known[key]; b != nil {
		return b
	}
	if s.pending == nil {
		s.pending = &LoginBatch{r: r, lines: map[Login]*Logins{}}
	}
	b = s.pending
	line := b.lines[l.Login]
	if line == nil {
		line = &Logins{Login: l.Login}
		b.lines[l.Login], b.order = line, append(b.order, line)
	}
	line.Hosts, line.Addresses = append(line.Hosts, l.Host), append(line.Addresses, l.Address)
	s.known[key] = b
	return b
}

// Wait returns when the logins are in the file, or when the disk has been too slow or ctx has ended.
func (b *LoginBatch) Wait(ctx context.Context) {
	if b == nil {
		return
	}
	b.once.Do(func() {
		s := &b.r.logins
		s.mu.Lock()
		lines := b.order
		s.pending, b.lines, b.order = nil, nil, nil
		s.mu.Unlock()
		for _, l := range lines {
			if !slices.ContainsFunc(l.Addresses, func(a string) bool { return a != "" }) {
				l.Addresses = nil
			}
			b.r.Line(l)
		}
		b.r.mu.Lock()
		defer b.r.mu.Unlock()
		if b.r.w != nil {
			b.written = b.r.w.written()
		}
	})
	if b.written != nil {
		select {
		case <-b.written:
		case <-ctx.Done():
		}
	}
}
