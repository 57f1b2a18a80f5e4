// Package masking keeps the secrets of a process and removes them from text and values.
//
// There are two kinds of secrets:
//
//   - A registered secret is masked everywhere, at any length, as ansible-core does: on the terminal,
//     in the log, for callbacks, in records and in the host's log.
//   - An added secret is text that is probably confidential, such as an extra variable. It is hidden
//     only in records and in the host's log, from MinLength on, and also in encodings such as base64.
//
// Every registered secret is added, too.
package masking

import (
	"strings"
	"sync"
	"sync/atomic"

	"volant/internal/py/value"
)

const (
	// Redacted replaces a registered secret in output.
	Redacted = "$REDACTED$"
	// Hidden replaces a secret in records.
	Hidden = "********"
	// ResultKey is the key of a module's result that lists the secrets which the module registered.
	ResultKey = "_ansible_new_secrets"

	// MinLength is the length of the shortest added secret. If words such as "root" or "80" were
	// removed, nothing would be readable.
	MinLength = 8
	// MinWord is the length of the shortest secret that is matched only as a whole word.
	MinWord = 4

	// Beyond maxSpellings texts, secrets are added without their encodings. Beyond maxTexts, none are added.
	maxSpellings = 400_000
	maxTexts     = 600_000
	// maxSpelled is the length of the longest line whose encodings are added. Records keep no longer text.
	maxSpelled = 128 << 10
)

// Masker is a set of secrets. It is safe for concurrent use. A nil Masker has no secrets and ignores new ones.
type Masker struct {
	*store
	owners      []string // see For
	allHosts    bool     // see ForAll
	placeholder string
}

type store struct {
	automatic  atomic.Bool
	incomplete atomic.Bool
	scopes     atomic.Uint32 // of all texts; read without the lock, so that no secrets cost nothing

	mu         sync.RWMutex // guards what follows
	texts      matcher
	hosts      map[string]*hostSecrets
	hostBytes  int
	registered []Entry
	sources    map[string]string // see SetSource
}

// Entry is one registered secret.
type Entry struct {
	Text string
	Host string // the managed host that registered it; "" for the controller
	// Password marks a secret that must not be stored, see DiscoverPassword.
	Password bool
}

// New returns an empty Masker.
func New() *Masker { return &Masker{store: &store{}, placeholder: Redacted} }

// Of returns a Masker for exactly these texts, without other spellings.
func Of(texts ...string) *Masker {
	m := New()
	for _, text := range texts {
		if text != "" {
			m.insert(&m.texts, text, byController)
		}
	}
	return m
}

// With returns a Masker that shares m's secrets, and masks them with another placeholder.
func (m *Masker) With(placeholder string) *Masker {
	return &Masker{store: m.store, owners: m.owners, allHosts: m.allHosts, placeholder: placeholder}
}

// SetAutomatic selects whether Discover registers secrets or only adds them.
func (m *Masker) SetAutomatic(on bool) { m.automatic.Store(on) }

// SetIncomplete notes that a secret has no value in this run, although hosts may hold one.
func (m *Masker) SetIncomplete() {
	if m != nil {
		m.incomplete.Store(true)
	}
}

// Incomplete reports whether any line that the run removes from a file may have an unknown secret.
func (m *Masker) Incomplete() bool { return m != nil && m.incomplete.Load() }

// Trim removes the surrounding white space, which is not part of a registered secret.
func Trim(text string) string { return strings.Trim(text, " \t\r\n") }

// Register masks texts everywhere. Texts that a managed host sent go to RegisterFrom instead.
func (m *Masker) Register(texts ...string) { m.registerAll(texts, false) }

func (m *Masker) registerAll(texts []string, password bool) {
	if m == nil {
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, text := range texts {
		if text = Trim(text); text != "" && m.texts.scopeOf(text)&registeredHere == 0 {
			m.register(&m.texts, Entry{Text: text, Password: password}, byController, registeredHere)
		}
	}
}

// register stores a secret and its forms inside JSON and Python strings. mark is set on the secret alone.
func (m *Masker) register(in *matcher, e Entry, s, mark scope) {
	m.insert(in, e.Text, s|mark)
	for _, form := range append(jsonForms(e.Text), reprForms(e.Text)...) {
		m.insert(in, form, s)
	}
	m.add(e.Text, added)
	m.registered = append(m.registered, e)
}

func (m *Masker) insert(in *matcher, text string, s scope) {
	in.insert(text, s)
	m.scopes.Or(uint32(s))
}

// Discover takes secrets that nobody registered explicitly, such as vault contents.
// It registers them if masking is automatic, and adds them otherwise.
func (m *Masker) Discover(texts ...string) { m.discover(texts, false) }

// DiscoverPassword is Discover for credentials, which a resumed run reads again and need not store.
func (m *Masker) DiscoverPassword(texts ...string) {
	m.discover(texts, true)
	for _, text := range texts {
		if m != nil && len(text) < MinLength && !m.IsPassword(text) {
			m.addAs(Trim(text), shortPassword)
		}
	}
}

func (m *Masker) discover(texts []string, password bool) {
	if m != nil && m.automatic.Load() {
		m.registerAll(texts, password)
		return
	}
	m.Add(texts...)
}

// DiscoverValue calls Discover for every text and number in v, except for keys.
func (m *Masker) DiscoverValue(v any) { m.take(v, m.Discover) }

// AddValue calls Add for every text and number in v, except for keys.
func (m *Masker) AddValue(v any) { m.take(v, m.Add) }

func (m *Masker) take(v any, text func(...string)) {
	if m == nil {
		return
	}
	leaves(v, 0, func(v any) {
		if vault, ok := v.(*value.Vault); ok {
			if plain, err := vault.Decrypt(); err == nil {
				m.Add(plain)
			}
			return
		}
		text(value.Str(v))
	})
}

// Add hides texts in records and in the host's log. Each line is a secret of its own, since keys may be
// quoted line by line.
func (m *Masker) Add(texts ...string) {
	if m == nil {
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, text := range texts {
		m.add(text, added)
	}
}

func (m *Masker) add(text string, s scope) {
	for line := range strings.Lines(text) {
		line = strings.TrimSpace(line)
		if len(line) < MinLength || m.texts.size >= maxTexts || m.texts.scopeOf(line)&(spelled|s) == spelled|s {
			continue
		}
		if m.texts.size < maxSpellings && len(line) <= maxSpelled {
			for _, form := range spellings(line) {
				m.insert(&m.texts, form.text, s|form.shares)
			}
		}
		m.insert(&m.texts, line, s|spelled)
	}
}

// AddShort is Add for texts that are certainly secrets. Those too short for Add are hidden where they
// stand as words, from MinWord on.
func (m *Masker) AddShort(texts ...string) {
	if m == nil {
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, text := range texts {
		m.add(text, added)
		if text != "" && len(text) < MinLength {
			m.insert(&m.texts, text, shortPassword)
		}
		if len(text) >= MinWord && len(text) < MinLength {
			m.insert(&m.texts, text, addedWord)
		}
	}
}

// Since returns the registered secrets after the first n, oldest first. The caller must not change them.
func (m *Masker) Since(n int) []Entry {
	if !m.Active() {
		return nil
	}
	m.mu.RLock()
	defer m.mu.RUnlock()
	return m.registered[min(n, len(m.registered)):len(m.registered):len(m.registered)]
}

// Active reports whether any secret is registered.
func (m *Masker) Active() bool { return m.has(inText) }

func (m *Masker) has(s scope) bool { return m != nil && scope(m.scopes.Load())&s != 0 }
