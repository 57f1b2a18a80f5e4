// Package sshconfig determines how ssh would reach a host, from ssh_config files and command-line
// options. It queries the ssh program if there is one.
//
//	Source.Answer   "ssh -G", once for all hosts to which the same blocks apply
//	Files.Read      the same answer without the program
package sshconfig

import (
	"context"
	"maps"
	"slices"
	"strings"
	"sync"
)

// Source answers questions and caches ssh's answers. Its zero value is ready; it is safe
// for concurrent use.
type Source struct {
	Files
	// Uncached makes every question go to ssh.
	Uncached bool

	cacheMu sync.Mutex // guards kept
	cache   map[string]*cachedAnswer
}

// cachedAnswer is ssh's answer for one host. It is valid for all others to which the same blocks of
// the same files apply, apart from values with the host's name.
type cachedAnswer struct {
	mu      sync.Mutex // locked while ssh is asked, so that it is asked once
	own     *Answer    // the built-in parser's answer for the host that ssh was asked about
	ssh     *Answer    // nil: not asked yet
	perHost bool       // ssh reads other files too, so it is asked for each host
}

func (k *cachedAnswer) valid() bool {
	return k.ssh != nil && k.own.seen.unchanged() && k.ssh.seen.unchanged()
}

// Answer asks the program, "ssh" or a compatible one. The answer is cached until one of its
// files changes. An answer that depends on a command is not cached.
func (s *Source) Answer(ctx context.Context, program string, q Question) (*Answer, error) {
	a, err := s.answer(ctx, program, q)
	if err != nil {
		return nil, err
	}
	return s.withUnknown(ctx, program, a), nil
}

func (s *Source) answer(ctx context.Context, program string, q Question) (*Answer, error) {
	own, err := s.Read(q)
	if err != nil { // ssh may see it in another way
		return ask(ctx, program, q)
	}
	if own.exec || canonical(own) || s.Uncached {
		a, err := ask(ctx, program, q)
		if err != nil {
			return nil, err
		}
		return a.with(own), nil
	}
	if !own.guessed && !strings.ContainsAny(q.Host, "@/") {
		if a, err := s.shared(ctx, program, q, own); a != nil || err != nil {
			return a, err
		}
	}
	k := s.cached(program, q.Args, q.Host)
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.valid() {
		return k.ssh, nil
	}
	a, err := ask(ctx, program, q)
	if err != nil || a.exec {
		return a, err
	}
	k.own, k.ssh = own, a.with(own)
	return k.ssh, nil
}

// shared derives the answer for a host from that of another host. It returns nil if ssh must be asked.
func (s *Source) shared(ctx context.Context, program string, q Question, own *Answer) (*Answer, error) {
	args := append([]string(nil), q.Args...)
	for i, a := range args { // the values that each host may have for itself
		if name, _, _ := strings.Cut(a, "="); name == "Port" || name == "User" || name == "IdentityFile" {
			args[i] = name
		}
	}
	k := s.cached(program, args, "", own.blocks)
	k.mu.Lock()
	defer k.mu.Unlock()
	switch {
	case k.perHost:
		return nil, nil
	case k.valid():
		return k.answerFor(own), nil
	}
	a, err := ask(ctx, program, q)
	if err != nil || a.exec {
		return a, err
	}
	if k.perHost = !complete(own, a); !k.perHost {
		k.own, k.ssh = own, a.with(own)
	}
	return a, nil
}

func (s *Source) cached(program string, args []string, more ...string) *cachedAnswer {
	key := strings.Join(append(append([]string{program}, args...), more...), "\x00")
	s.cacheMu.Lock()
	defer s.cacheMu.Unlock()
	if s.cache == nil {
		s.cache = map[string]*cachedAnswer{}
	}
	k := s.cache[key]
	if k == nil {
		k = new(cachedAnswer)
		s.cache[key] = k
	}
	return k
}

// canonical says whether names are looked up to find out which blocks apply.
func canonical(a *Answer) bool {
	v := strings.ToLower(a.First("canonicalizehostname"))
	return v != "" && v != "no" && v != "false" && v != "none"
}

// complete reports whether the built-in parser read the same files as ssh. Otherwise it is unknown
// for which hosts the answer holds.
func complete(own, ssh *Answer) bool { return maps.Equal(own.read, ssh.read) }

// answerFor derives the answer for another host. If the built-in parser gives both hosts the same
// value, ssh's value applies. Otherwise the parser's value applies, provided that it was right for
// the first host. The result is nil if ssh must be asked.
func (k *cachedAnswer) answerFor(own *Answer) *Answer {
	a := &Answer{Values: maps.Clone(k.ssh.Values), read: k.ssh.read}
	for keyword, v := range own.Values {
		before := k.own.Values[keyword]
		if slices.Equal(before, v) && !strings.Contains(strings.Join(v, ""), "%") {
			continue
		}
		if said := k.ssh.Values[keyword]; strings.Join(said, " ") != strings.Join(before, " ") {
			return nil
		}
		a.Values[keyword] = v
	}
	return a.with(own)
}

// fileLists are keywords whose value is a list of files. ssh prints them in one line.
var fileLists = []string{"userknownhostsfile", "globalknownhostsfile"}

// with adds what only the built-in parser knows: which keywords were set, and where the names in a
// list of files end, since they may contain spaces.
func (a *Answer) with(own *Answer) *Answer {
	if complete(own, a) {
		a.set = own.Values
	}
	a.unknown = own.unknown
	if v := own.Values["usekeychain"]; v != nil { // ssh need not print what Apple has added
		a.Values["usekeychain"] = v
	}
	if own.guessed || canonical(own) {
		a.skipped = own.skipped
	}
	for _, k := range fileLists {
		if named := own.Values[k]; named != nil && strings.Join(named, " ") == strings.Join(a.Values[k], " ") {
			a.Values[k] = named
		}
	}
	return a
}
