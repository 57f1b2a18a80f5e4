package reads

import "sync"

// DefineHandler notes that the run has a handler, whether or not it runs. key is comparable. The
// result of describe identifies the handler across runs.
func (t *Tracker) DefineHandler(key any, describe func() string) {
	if _, known := t.definitions.Load(key); !known {
		t.definitions.Store(key, describe())
	}
}

// Handlers returns the descriptions of all handlers of the run.
func (t *Tracker) Handlers() (all []string) {
	for key := range t.definitions.Range {
		all = append(all, t.descriptionOf(key))
	}
	return all
}

func (t *Tracker) descriptionOf(key any) string {
	v, _ := t.definitions.Load(key)
	description, _ := v.(string)
	return description
}

// handlersOf returns a *Set for the description of each handler that has run on a host.
func (t *Tracker) handlersOf(host string) *sync.Map {
	v, _ := t.handlers.LoadOrStore(host, &sync.Map{})
	sets, _ := v.(*sync.Map)
	return sets
}

// readByHandlers returns Result.ByHandler.
func (t *Tracker) readByHandlers(host string) map[string][]Input {
	if _, ran := t.handlers.Load(host); !ran {
		return nil
	}
	read := map[string][]Input{}
	for key, v := range t.handlersOf(host).Range {
		description, _ := key.(string)
		s, _ := v.(*Set)
		read[description] = t.withComputed(s)
	}
	return read
}

// withComputed returns the inputs of a set, and those of its variables that tasks have computed.
func (t *Tracker) withComputed(s *Set) []Input {
	for {
		read := t.inputsOf(s)
		for _, in := range read {
			if v, ok := t.computed.Load(in.Name); ok && in.Kind == Variable {
				origin, _ := v.(*Set)
				s.inherit(origin)
			}
		}
		if len(t.inputsOf(s)) == len(read) {
			return read
		}
	}
}
