package masking

import (
	"errors"
	"slices"
)

// Limits on the secrets that managed hosts register in one run.
const (
	maxHostSecrets = 10_000    // from one host
	maxHostSecret  = 64 << 10  // bytes of one secret
	maxHostBytes   = 1 << 20   // from one host
	maxFleetBytes  = 128 << 20 // from all hosts
)

// ErrLimit means that a host registered too many or too long secrets.
var ErrLimit = errors.New("the host registered more secrets than Volant can mask: the limits are 10,000 secrets and 1 MiB per host, and 64 KiB per secret")

// hostSecrets is what one host has registered.
type hostSecrets struct {
	short        matcher // the secrets below MinLength
	count, bytes int
}

// RegisterFrom registers texts that a managed host sent. It returns ErrLimit if it dropped some.
//
// A host could erase the output of all others with short texts. So a secret below MinLength is masked
// only in that host's results (see For), in what any host may have supplied (see ForAll)
// and, from MinWord on, as a whole word in text for people.
func (m *Masker) RegisterFrom(host string, texts ...string) error {
	if m == nil || len(texts) == 0 {
		return nil
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	h := m.hosts[host]
	if h == nil {
		if m.hosts == nil {
			m.hosts = map[string]*hostSecrets{}
		}
		h = &hostSecrets{}
		m.hosts[host] = h
	}
	var err error
	for _, text := range texts {
		text = Trim(text)
		in := &m.texts
		if len(text) < MinLength {
			in = &h.short
		}
		if text == "" || in.scopeOf(text)&(registeredHere|registeredThere) != 0 {
			continue
		}
		if len(text) > maxHostSecret || h.count >= maxHostSecrets || h.bytes+len(text) > maxHostBytes || m.hostBytes+len(text) > maxFleetBytes {
			err = ErrLimit
			continue
		}
		h.count, h.bytes, m.hostBytes = h.count+1, h.bytes+len(text), m.hostBytes+len(text)
		m.register(in, Entry{Text: text, Host: host}, byHost, registeredThere)
		if len(text) < MinLength {
			for _, form := range slices.Concat([]string{text}, jsonForms(text), reprForms(text)) {
				m.insert(&m.texts, form, byHostShort)
			}
			if len(text) >= MinWord {
				m.insert(&m.texts, text, byHostWord)
			}
		}
	}
	return err
}

// For returns the Masker for the results of hosts. It shares m's secrets, and also applies the short
// ones that these hosts registered.
func (m *Masker) For(hosts ...string) *Masker {
	if !m.has(byHost) {
		return m
	}
	return &Masker{store: m.store, owners: slices.Clone(hosts), placeholder: m.placeholder}
}

// ForAll returns the Masker for text that may come from any host, such as a templated task name.
// It shares m's secrets, and also applies the short ones of all hosts.
func (m *Masker) ForAll() *Masker {
	if !m.has(byHostShort) {
		return m
	}
	return &Masker{store: m.store, allHosts: true, placeholder: m.placeholder}
}
