package sshconfig

import (
	"context"
	"maps"
	"slices"
	"strings"
)

// On reports whether a keyword of Keywords, given in lower case, asks for something.
func (a *Answer) On(keyword string) bool {
	value := a.First(keyword)
	if value == "" {
		return false
	}
	k := Lookup(keyword)
	return !slices.Contains(k.Off, strings.ToLower(value)) && (k.Needs == "" || a.On(strings.ToLower(k.Needs)))
}

// Asked is On for a keyword that is on by default. It holds only if a file or an argument may have
// set the keyword.
func (a *Answer) Asked(keyword string) bool {
	return a.On(keyword) && (a.set[keyword] != nil || a.skipped[keyword])
}

// Routing returns the keywords that decide which machine and account a login reaches.
func Routing() []string { return index().routing }

// Confining names a keyword or option that a link over UDP would bypass, or returns "".
func (a *Answer) Confining() string {
	if i := slices.IndexFunc(index().confining, a.On); i >= 0 {
		return Lookup(index().confining[i]).Name
	}
	return a.firstUnknown()
}

// Selecting names a keyword or option that only the ssh program follows, or returns "". It prefers
// one that is not optional; see Keyword.Optional.
func (a *Answer) Selecting() (name string, optional bool) {
	for _, keyword := range index().selecting {
		if !a.On(keyword) {
			continue
		}
		k := Lookup(keyword)
		if !k.Optional {
			return k.Name, false
		}
		name = k.Name
	}
	if unknown := a.firstUnknown(); unknown != "" {
		return unknown, false
	}
	return name, true
}

// Refused names a keyword with which no task could run, or returns "". A jump host runs no task,
// so a bastion may have a RemoteCommand for interactive logins.
func (a *Answer) Refused(jump bool) string {
	for _, keyword := range index().refused {
		if a.On(keyword) && (!jump || keyword == "refuseconnection") {
			return Lookup(keyword).Name
		}
	}
	return ""
}

func (a *Answer) firstUnknown() string {
	if len(a.unknown) == 0 {
		return ""
	}
	return a.unknown[0]
}

// decides reports whether a keyword can change whether a known agent may be used without a login.
func decides(keyword string) bool {
	k := Lookup(keyword)
	return k == nil || k.Routes || k.Confines || k.Support == Refused || keyword == "permitlocalcommand"
}

// anyDecides reports whether decides holds for a key of m.
func anyDecides[V any](m map[string]V) bool {
	for keyword := range m {
		if decides(keyword) {
			return true
		}
	}
	return false
}

// withUnknown returns an answer of the program in which the unknown keywords are those that
// differ from the program's defaults. A newer ssh prints keywords that nobody has set, and they
// must not take every host away from the built-in client.
func (s *Source) withUnknown(ctx context.Context, program string, a *Answer) *Answer {
	var printed []string
	for keyword := range a.Values {
		if Lookup(keyword) == nil && !a.Default(keyword) {
			printed = append(printed, keyword)
		}
	}
	if printed == nil {
		return a
	}
	defaults := s.defaults(ctx, program)
	changed := map[string]bool{}
	for _, keyword := range a.unknown {
		changed[keyword] = true
	}
	for _, keyword := range printed {
		changed[keyword] = !slices.Equal(a.Values[keyword], defaults[keyword])
	}
	maps.DeleteFunc(changed, func(_ string, differs bool) bool { return !differs })
	exact := *a // other hosts share a
	exact.unknown = slices.Sorted(maps.Keys(changed))
	return &exact
}

// defaults returns what the program answers without any configuration, or nil if it does not.
func (s *Source) defaults(ctx context.Context, program string) map[string][]string {
	q := Question{Host: "host", Args: []string{"-F", "none"}}
	k := s.cached(program, q.Args, "", "", "defaults")
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.ssh == nil {
		a, err := ask(ctx, program, q)
		if err != nil {
			return nil
		}
		k.ssh = a
	}
	return k.ssh.Values
}
