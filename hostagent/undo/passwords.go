package undo

import (
	"context"
	"crypto/sha256"
	"fmt"
	"path/filepath"
	"slices"
	"sync"

	"volant/hostagent/undo/decide"
	"volant/hostagent/undo/resource"
	"volant/hostagent/undo/system"
	"volant/internal/lazyregexp"
	"volant/wire"
)

const (
	onRequest         = "; it is restored only with --restore-credentials"
	unprovenPassword  = "the run replaced a password in it, and nothing shows that the old one still works" + onRequest
	passwordElsewhere = "the run replaced a password in it, and a command may have changed that password elsewhere too" + onRequest
	rejectedPassword  = "the database has its new password and not the old one" + onRequest
	otherDatabase     = "it selects a database that may have data which the earlier one lacks"
	keptElsewhere     = "a file of the run stays with a replaced password or database, and this one has to match it" + onRequest
)

// anyHash is the value that ties a password which stays to the files with a replaced hash.
const anyHash = "\x00hash"

// loginSetting matches what suggests that a password is for another program: a user, a server, or
// a qualified name such as MQ_PASSWORD.
var loginSetting = lazyregexp.New(`(?i)user|login|client|host|server|\bdb|redis|auth|://|\w[_.-]?(pass|secret)`)

// passwordSurvey keeps the files in which the run replaced a password, unless there is evidence
// that the old one works. Anybody may have changed it on a server that the undo cannot see.
type passwordSurvey struct {
	*services
	others   wire.UndoValues // of all stores
	database func() system.MySQLPasswords
	failing  func(file string) bool // see hasFailingUser
}

// surveyPasswords notes in the journal which files had failing users at the first attempt, since
// the undo changes that.
func surveyPasswords(ctx context.Context, t *transaction, open bool) passwordSurvey {
	s := passwordSurvey{services: t.services}
	if t.req.Values != nil {
		s.others = *t.req.Values
	}
	s.database = sync.OnceValue(func() system.MySQLPasswords { return system.ReadMySQLPasswords(ctx) })
	s.failing = func(file string) bool {
		if !open && hasFailingUser(ctx, t, file) {
			t.FailingFiles = append(t.FailingFiles, file)
		}
		return slices.Contains(t.FailingFiles, file)
	}
	return s
}

func (f rewrittenFile) replacedPasswords() []string {
	if resource.DecidesAccess(f.Kind, f.Name) {
		return nil
	}
	return decide.ReplacedPasswords(f.Name, f.old, f.now)
}

func (f rewrittenFile) mayBeClient() bool {
	text := filepath.Base(f.Name) + "\n" + string(f.now)
	return loginSetting.MatchString(text) || databaseSetting.MatchString(text) || decide.HasKey(text)
}

// values returns what the run wrote into a file that others may have to match.
func (f rewrittenFile) values() []string {
	values := slices.Clone(f.NewValues)
	if decide.ReplacesHash(f.old, f.now) {
		values = append(values, anyHash)
	}
	isCommon := func(word string) bool { return !decide.IsDistinctive(word) }
	return append(values, slices.DeleteFunc(decide.NewWords(f.old, f.now), isCommon)...)
}

func (s passwordSurvey) keepReplacedPasswords(ctx context.Context) {
	p := s.plan
	if p.host.Credentials || p.host.Lockout {
		return
	}

	rewritten := p.rewrittenFiles()
	served := sync.OnceValue(func() []string { return s.servedAgain(ctx, rewritten) })
	kept := false
	for _, f := range rewritten {
		if f.Obstacle == nil {
			f.Obstacle = s.obstacle(f, served)
			kept = kept || f.Obstacle != nil
		}
	}
	if !kept {
		return
	}

	for _, f := range rewritten {
		if f.Obstacle == nil && decide.ReplacesHash(f.old, f.now) {
			f.Obstacle = &decide.Action{Status: wire.UndoConflict, Reason: keptElsewhere}
		}
	}
	p.decide(ctx)
}

// obstacle returns why a file stays, or nil. A conflict also keeps the other files of its service.
func (s passwordSurvey) obstacle(f rewrittenFile, served func() []string) *decide.Action {
	req := s.plan.sim.req
	conflict := func(reason string) *decide.Action { return &decide.Action{Status: wire.UndoConflict, Reason: reason} }
	inDatabase := func(password string) bool { return s.database().Has(password) }
	isKept := func(value string) bool { return slices.Contains(s.others.Kept, digestOfValue(req.Run, value)) }
	mustMatch := len(s.others.Kept) > 0 && slices.ContainsFunc(f.values(), isKept)

	if s.leftUnseenDatabase(f) {
		return conflict(otherDatabase + onRequest)
	}

	lost := f.replacedPasswords()
	if len(lost) == 0 {
		if mustMatch {
			return conflict(keptElsewhere)
		}
		return nil
	}

	gained, _ := decide.NewPasswords(f.old, f.now)
	own := decide.ServerPasswords(f.old)
	isUnproven := func(password string) bool {
		restoredElsewhere := slices.Contains(s.others.Restored, digestOfValue(req.Run, password))
		return !restoredElsewhere && !slices.Contains(own, password) && !slices.Contains(served(), password)
	}
	doubtful := slices.DeleteFunc(slices.Clone(lost), inDatabase)
	switch {
	case len(doubtful) == 0:
		return nil
	case req.UnknownEffects:
		return &decide.Action{Status: wire.UndoNotReversed, Reason: passwordElsewhere}
	case len(doubtful) == len(lost) && slices.ContainsFunc(gained, inDatabase):
		return conflict(rejectedPassword)
	case s.plan.sim.h.isUndo(), s.failing(f.Name):
		return nil
	case f.mayBeClient() && slices.ContainsFunc(doubtful, isUnproven):
		return conflict(unprovenPassword)
	case mustMatch:
		return conflict(keptElsewhere)
	}
	return nil
}

// leftUnseenDatabase reports whether the run pointed a working client away from a database that
// addSwitchedDatabase cannot examine.
func (s passwordSurvey) leftUnseenDatabase(f rewrittenFile) bool {
	isUnseen := func(name string) bool { return localDatabase(s.plan, name) == "" }
	left := slices.ContainsFunc(decide.ReplacedDatabases(f.Name, f.old, f.now), isUnseen)
	return left && !s.plan.sim.h.isUndo() && !s.failing(f.Name)
}

// servedAgain returns the old passwords that the plan gives back to servers, or that an earlier
// attempt did.
func (s passwordSurvey) servedAgain(ctx context.Context, rewritten []rewrittenFile) (passwords []string) {
	p := s.plan
	for _, it := range p.host.Items {
		if it.Kind == wire.ChangeFile && it.Done && decide.IsConfig(it.Name) {
			passwords = append(passwords, decide.ServerPasswords(readStart(it.Name))...)
		}
	}

	actions, _ := s.actions(ctx)
	for _, f := range rewritten {
		loadsIt := func(v system.ServiceStatus) bool {
			return hasAction(actions, v.Name, verbStart, verbRestart) && s.reads(&v, f.Name)
		}
		if s.verbOf(f) == decide.Restore && slices.ContainsFunc(s.list, loadsIt) {
			present := decide.ServerPasswords(f.now)
			unchanged := func(password string) bool { return slices.Contains(present, password) }
			passwords = append(passwords, slices.DeleteFunc(decide.ServerPasswords(f.old), unchanged)...)
		}
	}
	return passwords
}

func (s passwordSurvey) verbOf(f rewrittenFile) decide.Verb {
	return s.plan.decided.Items[s.plan.index[subject{f.Kind, f.Name}]].Verb
}

// compareValues serves wire.UndoCompare.
func compareValues(ctx context.Context, t *transaction, open bool) error {
	t.opt.Check = true
	if !t.req.Planned {
		t.reply.Values = &wire.UndoValues{Known: digestsOfValues(t.req.Run, passwordsReplacedIn(t.undoer))}
		return nil
	}
	if err := t.makePlan(ctx, open); err != nil {
		return err
	}

	s := passwordSurvey{services: t.services}
	rewritten := t.plan.rewrittenFiles()
	restored := s.servedAgain(ctx, rewritten)
	var passwords, written, kept []string
	for _, f := range rewritten {
		lost := append(f.replacedPasswords(), decide.ReplacedDatabases(f.Name, f.old, f.now)...)
		passwords = append(passwords, lost...)
		written = append(written, f.values()...)
		matchesAnother := f.Obstacle != nil && f.Obstacle.Reason == keptElsewhere
		if s.verbOf(f) == decide.Keep && (len(lost) > 0 || matchesAnother) {
			kept = slices.Concat(kept, f.NewValues, []string{anyHash})
		}
	}
	t.reply.Values = &wire.UndoValues{
		Known:    digestsOfValues(t.req.Run, slices.Concat(restored, passwords, written)),
		Restored: digestsOfValues(t.req.Run, restored),
		Kept:     digestsOfValues(t.req.Run, kept),
	}
	return nil
}

// passwordsReplacedIn returns the replaced passwords and databases of one file that has any. It
// does not examine the host.
func passwordsReplacedIn(u *undoer) []string {
	p := &plan{sim: u}
	for key, chain := range u.chains {
		if key.kind != wire.ChangeFile || !isRegular(chain[0].Before) || !rewrites(chain) {
			continue
		}
		if now := readStart(key.name); len(now) > 0 && !slices.Contains(now, 0) {
			old, _ := p.oldContent(chain)
			lost := append(decide.ReplacedPasswords(key.name, old, now), decide.ReplacedDatabases(key.name, old, now)...)
			if len(lost) > 0 {
				return lost
			}
		}
	}
	return nil
}

func digestOfValue(run, value string) string {
	return fmt.Sprintf("%.12x", sha256.Sum256([]byte(run+"\x00"+value)))
}

func digestsOfValues(run string, values []string) (digests []string) {
	for _, value := range values[:min(len(values), wire.MaxUndoValues)] {
		digests = append(digests, digestOfValue(run, value))
	}
	return digests
}
