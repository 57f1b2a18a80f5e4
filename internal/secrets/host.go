package secrets

// Limits on the secrets that managed hosts register in one run.
const (
	MaxHostSecrets = 10_000    // from one host
	MaxHostSecret  = 64 << 10  // bytes of one secret
	maxHostBytes   = 1 << 20   // from one host
	maxFleetBytes  = 128 << 20 // from all hosts
)

// hostSecrets is what one host has registered.
type hostSecrets struct {
	short        matcher // the secrets below MinLength
	count, bytes int
}

// RegisterFrom registers texts that a managed host sent. It reports false if the host exceeded a limit,
// and some were dropped.
//
// A host could erase the output of all others with short texts. So a secret below MinLength is masked
// anywhere only in that host's results (see For). Elsewhere it is masked as a whole word, from MinWord on.
func (m *Masker) RegisterFrom(host string, texts ...string) bool {
	if m == nil || len(texts) == 0 {
		return true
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
	ok := true
	for _, text := range texts {
		text = Trim(text)
		in := &m.texts
		if len(text) < MinLength {
			in = &h.short
		}
		if text == "" || in.scopeOf(text)&(registeredHere|registeredThere) != 0 {
			continue
		}
		if len(text) > MaxHostSecret || h.count >= MaxHostSecrets || h.bytes+len(text) > maxHostBytes || m.hostBytes+len(text) > maxFleetBytes {
			ok = false
			continue
		}
		h.count, h.bytes, m.hostBytes = h.count+1, h.bytes+len(text), m.hostBytes+len(text)
		m.register(in, Entry{Text: text, Host: host}, byHost, registeredThere)
		if len(text) >= MinWord && len(text) < MinLength {
			m.insert(&m.texts, text, byHostWord)
		}
	}
	return ok
}

// For returns the Masker for the results of a host. It shares m's secrets, and also applies the short
// ones that this host registered.
func (m *Masker) For(host string) *Masker {
	if !m.has(byHost) {
		return m
	}
	return &Masker{store: m.store, host: host}
}
