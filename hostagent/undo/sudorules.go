package undo

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"volant/hostagent/undo/decide"
	"volant/wire"
)

// sudoRight is how a user may run any command. A greater one includes the lesser.
type sudoRight int

const (
	noSudo sudoRight = iota
	sudoWithPassword
	sudoWithoutPassword
)

// sudoRightOf returns the greatest right that rules give a login, directly or through a group.
func sudoRightOf(p *plan, login string, rules []byte) (right sudoRight) {
	for line := range strings.Lines(string(rules)) {
		line, _, _ = strings.Cut(line, "#")
		subjects, commands, _ := strings.Cut(strings.TrimSpace(line), "=")
		forLogin := slices.Contains(p.accountsIn(decide.Words([]byte(subjects))), login)
		if !forLogin || !strings.HasSuffix(commands, "ALL") {
			continue
		}
		if strings.Contains(commands, "NOPASSWD") {
			return sudoWithoutPassword
		}
		right = sudoWithPassword
	}
	return right
}

// addLastSudoRules keeps a file without which a login would lose its right to sudo, if the other
// rules have changed since the task: the one that the login had before may be gone.
func addLastSudoRules(p *plan, sudoers string) {
	if p.host.Lockout {
		return
	}

	for it := range p.undecided(wire.ChangeFile) {
		if it.Absent || it.Dir || !strings.HasPrefix(it.Name, sudoers) {
			continue
		}
		remaining, changed := sudoRulesAfterUndo(p, sudoers)
		losesRight := func(login string) bool {
			return sudoRightOf(p, login, remaining) < sudoRightOf(p, login, readStart(it.Name))
		}
		if changed.After(changeTime(it.Name)) && slices.ContainsFunc(p.host.Logins, losesRight) {
			const reason = "other sudo rules changed after the task, and the login may not become root without it"
			it.Obstacle = &decide.Action{Status: wire.UndoConflict, Reason: reason}
		}
	}
}

// sudoRulesAfterUndo also returns when something other than the run last changed the rules.
func sudoRulesAfterUndo(p *plan, sudoers string) (rules []byte, changed time.Time) {
	dir := sudoers + ".d"
	names, _ := filepath.Glob(dir + "/*") // the pattern is valid
	for _, it := range p.host.Items {
		if it.Absent && filepath.Dir(it.Name) == dir {
			names = append(names, it.Name)
		}
	}

	var written time.Time
	for _, name := range append(names, sudoers) {
		if strings.ContainsAny(filepath.Base(name), ".~") { // sudo skips these
			continue
		}
		content, latest := readStart(name), &changed
		if chain := p.sim.chains[subject{wire.ChangeFile, name}]; rewrites(chain) {
			content, _ = p.oldContent(chain)
			latest = &written
		}
		if at := changeTime(name); at.After(*latest) {
			*latest = at
		}
		rules = append(append(rules, content...), '\n')
	}

	// A removal shows only in the directory, which the run's own files change too.
	if info, err := os.Stat(dir); err == nil && info.ModTime().After(written.Add(time.Second)) {
		changed = info.ModTime()
	}
	return rules, changed
}
