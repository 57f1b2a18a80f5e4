package compare

import (
	"slices"
	"strings"

	"volant/controller/project/lang/template"
	"volant/internal/py/value"
)

// FactCache describes the cache that real runs would read, and that the compared runs do not.
type FactCache struct {
	// Read returns the entries of a host, one for each format. It is nil if the content of the
	// cache is unknown.
	Read func(host string) []*value.Dict
	// Smart says that plays do not gather the facts of a host if the cache has them.
	Smart bool
}

// cachedFacts tracks which variables of a host a real run may take from the cache.
type cachedFacts struct {
	entries []*value.Dict
	unknown bool // the cache may have any variable
	// fromCache overrides unknown for the names that it has.
	fromCache map[string]bool
	// skipsGathering says that a real run may use the cache instead of gathering facts.
	skipsGathering bool
}

// cached returns the cached facts of a host, or nil if there is no cache.
func (s *state) cached(host string) *cachedFacts {
	h := s.host(host)
	if s.cache == nil || h.cached != nil {
		return h.cached
	}
	c := &cachedFacts{unknown: s.cache.Read == nil, fromCache: map[string]bool{}}
	gathered := c.unknown
	if !c.unknown {
		c.entries = s.cache.Read(host)
	}
	for _, entry := range c.entries {
		gathered = gathered || entry.Bool("_ansible_facts_gathered") || entry.Bool("module_setup")
		for key := range entry.All() {
			// Results are compared without these.
			if name := value.Str(key); name != "discovered_interpreter_python" && !strings.HasPrefix(name, "_ansible_") {
				c.setFact(name, true)
			}
		}
	}
	c.skipsGathering = s.cache.Smart && gathered
	h.cached = c
	return c
}

// setFact notes a fact under its name as a variable, and under the one that stands for its key in
// ansible_facts.
func (c *cachedFacts) setFact(name string, fromCache bool) {
	c.fromCache[name] = fromCache
	c.fromCache["ansible_"+strings.TrimPrefix(name, "ansible_")] = fromCache
}

// mayHave reports whether a real run may take a variable from the cache.
func (c *cachedFacts) mayHave(name string) bool {
	if fromCache, known := c.fromCache[name]; known {
		return fromCache
	}
	isVariable := word.Regexp().FindString(name) == name
	isBuiltIn := fixedName.MatchString(name) || name == "_task"
	return c.unknown && isVariable && (isFact(name) || !isBuiltIn)
}

// mayHaveAny reports whether a real run may take any variable from the cache.
func (c *cachedFacts) mayHaveAny() bool {
	for _, fromCache := range c.fromCache {
		if fromCache {
			return true
		}
	}
	return c.unknown
}

// cacheRead returns the uncertainty that the cache causes in one of a task's reads.
func (s *state) cacheRead(reads []read, r read) uncertainty {
	c := s.cached(r.host)
	if c == nil {
		return uncertainty{}
	}
	lists := r.name == template.AllVariables || r.name == template.LookupPrefix+"varnames" || (r.name == "ansible_facts" && !readsFact(reads, r))
	if c.mayHave(r.name) || (lists && c.mayHaveAny()) {
		return uncertainty{outdated, reasonCache}
	}
	return uncertainty{}
}

// replaceCached notes the variables that a task has set, which then no longer come from the cache.
func (s *state) replaceCached(r *record, v *view) {
	if s.cache == nil {
		return
	}
	delegated := slices.ContainsFunc(v.endings, func(e ending) bool { return e.call.Bool("delegate_facts") })
	for _, host := range append(texts(v.all, "shared_with"), r.host) {
		c := s.cached(host)
		for _, name := range texts(v.all, "registered") {
			c.fromCache[name] = false
		}
		if delegated {
			continue
		}
		for _, item := range v.items {
			c.replace(r.action, dict(item.Lookup(KindFacts)))
		}
	}
}

// replace takes the facts that an action has returned.
func (c *cachedFacts) replace(action string, facts *value.Dict) {
	for key, fact := range facts.All() {
		name := value.Str(key)
		switch {
		case action == "set_fact" || action == "include_vars":
			if !isFact(name) { // ansible_facts keeps the cached value
				c.fromCache[name] = false
			}
		case action == "gather_facts" && c.skipsGathering:
			differs := slices.ContainsFunc(c.entries, func(entry *value.Dict) bool { return !value.Equal(entry.Lookup(name), fact) })
			c.setFact(name, c.unknown || differs)
		default:
			c.setFact(name, false)
		}
	}
}
