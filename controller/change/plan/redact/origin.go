// Package redact removes secrets from the texts of a plan, and leaves visible what an approver must see.
//
// A value is a secret by its position, such as an authorization header, or by its origin: a variable
// with a name such as db_password, or the run's Masker. docs/reference/plans.md has the rules.
package redact

import (
	"bytes"
	"encoding/base64"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"volant/controller/project/lang/template"
	"volant/controller/project/secrecy"
	"volant/internal/masking"
	"volant/internal/py/value"
)

// Hidden is written in place of a secret, and Changed in place of the new value of one in a diff.
const (
	Hidden  = masking.Hidden
	Changed = Hidden + " (changed)"
	// Previous is what a record writes in place of the old value.
	Previous = Hidden + " (previous)"
)

const (
	maxDepth = 100 // of nested values
	// minNumber is the number of digits from which a number can be a secret rather than a count or a port.
	minNumber = 6
)

// Secrets are the secrets that are known while a plan is made. It is safe for concurrent use.
type Secrets struct {
	run     *masking.Masker // hidden wherever they occur
	named   *masking.Masker // values of variables with the names of secrets
	unknown string

	// These are sets.
	seen      sync.Map // the texts in named
	weak      sync.Map // those for which isWeak holds, in lower case
	templates sync.Map // each *value.Template that gives a secret
	plain     sync.Map // see NotConfidential

	version atomic.Uint64 // see Version
	adding  sync.Mutex    // held from a change of templates until version has increased
}

// New returns the secrets of a plan. run may be nil. unknown is the placeholder for values that are
// not known yet, which is never hidden.
func New(run *masking.Masker, unknown string) *Secrets {
	return &Secrets{run: run, named: masking.New(), unknown: unknown}
}

// Version increases after a secret, or a template that gives one, has become known.
func (s *Secrets) Version() uint64 { return s.version.Load() }

func (s *Secrets) addTemplate(source *value.Template) {
	s.adding.Lock()
	defer s.adding.Unlock()
	if _, known := s.templates.LoadOrStore(source, true); !known {
		s.version.Add(1)
	}
}

func has(set *sync.Map, key any) bool {
	_, ok := set.Load(key)
	return ok
}

// NotConfidential says that the run's Masker has the texts in v only as a precaution. They are
// shown where they are destinations or could be code.
func (s *Secrets) NotConfidential(v any) {
	walk(v, false, 0, func(leaf any, _ bool) {
		for line := range strings.Lines(value.Str(leaf)) {
			s.plain.Store(strings.TrimSpace(line), true)
		}
	})
}

// Unrendered is masking.Masker.Unrendered.
func (s *Secrets) Unrendered(name string) string { return s.run.Unrendered(name) }

// Holds reports whether a text of a host contains a secret that is known by its origin.
func (s *Secrets) Holds(host, text string) bool {
	return s.run.For(host).Hide(text) != text || len(s.named.In(text)) > 0
}

// Task masks the texts of one task on one host. It implements template.ValueWatcher, and is used by
// one goroutine at a time.
type Task struct {
	*Secrets
	host  string
	read  map[string]bool // the weak secrets that the task has read
	reads int             // see Reads
	// source has the task's arguments as written.
	source *value.Dict
}

// Task returns the Task of a host. source may be nil.
func (s *Secrets) Task(host string, source *value.Dict) *Task {
	return &Task{Secrets: s, host: host, source: source}
}

// written reports whether the task's source has a word. A weak secret is then an ordinary word.
func (t *Task) written(word string) (found bool) {
	walk(t.source, false, 0, func(leaf any, secret bool) {
		found = found || !secret && slices.Contains(name.FindAllString(value.Str(leaf), -1), word)
	})
	return found
}

// Variable implements template.ValueWatcher.
func (t *Task) Variable(name string, v any) {
	if !secrecy.ListsHosts(name) {
		walk(v, secrecy.SecretName(name), 0, t.note)
	}
}

// Rendered implements template.ValueWatcher.
func (t *Task) Rendered(source *value.Template, v any) {
	walk(v, has(&t.templates, source), 0, t.note)
}

// walk calls visit for the scalars in v, and says whether each stands under the name of a secret.
func walk(v any, secret bool, depth int, visit func(leaf any, secret bool)) {
	if depth > maxDepth {
		return
	}
	switch v := v.(type) {
	case *value.Dict:
		for i := range v.Len() {
			key, item := v.At(i)
			walk(item, secrecy.SecretEntry(v, value.Str(key), secret), depth+1, visit)
		}
	case *value.List:
		walk(value.Tuple(v.Items), secret, depth, visit)
	case value.Tuple:
		for _, item := range v {
			walk(item, secret, depth+1, visit)
		}
	case string, int64, value.Markup, *value.Template, *value.Vault:
		visit(v, secret)
	}
}

// note takes one scalar that the task has read. It renders nothing, since that can have effects.
func (t *Task) note(leaf any, secret bool) {
	text, computed := leaf.(string)
	if !secret {
		if computed { // set_fact may have copied a secret into it
			t.noteRead(t.named.In(text)...)
		}
		return
	}
	switch leaf := leaf.(type) {
	case *value.Template:
		_, constant := template.Constant(leaf)
		if !constant {
			t.addTemplate(leaf)
			return
		}
		text = leaf.Text
	case *value.Vault:
		if leaf.Decrypt != nil {
			text, _ = leaf.Decrypt() // a template that uses the value reports the error
		}
	default:
		text = value.Str(leaf)
	}
	if secrecy.PublicPEM.MatchString(text) && secrecy.IsPublic(text) {
		return
	}
	for line := range strings.Lines(strings.ReplaceAll(text, t.unknown, "\n")) {
		line = strings.TrimSpace(line)
		t.learn(line)
		decoded, err := base64.StdEncoding.DecodeString(line) // as slurp returns a file
		decoded = bytes.TrimSpace(decoded)
		if err == nil && len(line) < maxSecret && !bytes.ContainsFunc(decoded, func(r rune) bool { return r <= ' ' || r > '~' }) {
			t.learn(string(decoded))
		}
	}
}

// learn adds one line of a secret value.
func (t *Task) learn(secret string) {
	if secrecy.URL.MatchString(secret) { // such as a webhook
		for _, word := range longWord.FindAllString(secret, -1) {
			if isGenerated(word) {
				t.learn(word)
			}
		}
	}
	secret = secret[len(scheme.FindString(secret)):]
	number := digits.FindString(secret) == secret
	if len(secret) < masking.MinWord || (number && len(secret) < minNumber) || secrecy.IsCommonWord(secret) || secrecy.IsPublic(secret) {
		return
	}
	if !has(&t.seen, secret) {
		if isWeak(secret) {
			t.weak.Store(strings.ToLower(secret), true)
		}
		t.named.AddShort(secret, base64.StdEncoding.EncodeToString([]byte(secret)))
		t.version.Add(1)
		t.seen.Store(secret, true)
	}
	t.noteRead(secret)
}

// Reads returns how often the task has read a secret.
func (t *Task) Reads() int { return t.reads }

func (t *Task) noteRead(secrets ...string) {
	t.reads += len(secrets)
	for _, secret := range secrets {
		if t.read == nil {
			t.read = map[string]bool{}
		}
		t.read[strings.ToLower(secret)] = true
	}
}
