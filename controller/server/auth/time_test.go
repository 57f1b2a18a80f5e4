package auth

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/storage/store"
	"volant/internal/testkit/storetest"
)

const password = "three blue kettles"

// opened returns the Access of a new server. It uses the test's clock, if there is one.
func opened(t *testing.T) *Access {
	t.Helper()
	db, err := storetest.OpenFile(t, filepath.Join(t.TempDir(), "volant.db"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := db.Close(); err != nil {
			t.Error(err)
		}
	})
	a, err := New(db, slog.New(slog.NewTextHandler(t.Output(), nil)), Options{})
	if err != nil {
		t.Fatal(err)
	}
	a.UseCheapHashes()
	return a
}

// UseCheapHashes makes password hashes cheap, because a test computes hundreds.
func (a *Access) UseCheapHashes() { a.hasher.memory, a.hasher.rounds = 64, 1 }

// from is a request's context.
func from(t *testing.T, address string) context.Context {
	return context.WithValue(t.Context(), addressKey{}, address)
}

// first makes the administrator ana.
func (a *Access) first(t *testing.T) *model.User {
	t.Helper()
	link, _, err := a.FirstLink(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	p, err := a.Accept(from(t, "192.0.2.1"), strings.TrimPrefix(link, "/first/"), "ana", password)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

// begin logs a user in and returns a request of the browser.
func (a *Access) begin(t *testing.T, p *model.User, address string) *http.Request {
	t.Helper()
	w := httptest.NewRecorder()
	a.Begin(w, httptest.NewRequestWithContext(from(t, address), http.MethodPost, "/login", nil), p, ByPassword)
	r := httptest.NewRequestWithContext(from(t, address), http.MethodGet, "/", nil)
	r.AddCookie(w.Result().Cookies()[0])
	return r
}

// TestLoginAttemptsAreLimited: attackers guess ana's password from many addresses for half an hour. She can still log in from
// her usual address, and they get few attempts.
func TestLoginAttemptsAreLimited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := opened(t)
		ana := a.first(t)
		a.begin(t, ana, "192.0.2.1")
		const minutes = 30
		guesses, refused := 0, 0
		for i := range minutes {
			for j := range 3 {
				_, err := a.Login(from(t, fmt.Sprintf("198.51.100.%d", (3*i+j)%250)), "ana", "wrong")
				switch {
				case err == errBadCredentials: //nolint:errorlint // as it is
					guesses++
				case err != nil && strings.HasPrefix(err.Error(), "Too many attempts"):
					refused++
				default:
					t.Fatal(err)
				}
			}
			if i%10 == 0 {
				if _, err := a.Login(from(t, "192.0.2.1"), "ana", password); err != nil {
					t.Errorf("after %d minutes ana is locked out: %v", i, err)
				}
			}
			time.Sleep(time.Minute) // the interval between bursts of guesses
		}
		if most := minutes + perAccount.burst; guesses > most || refused == 0 {
			t.Errorf("%d guesses, %d refused; want at most %d", guesses, refused, most)
		}
		// From a new address she waits a minute at most.
		time.Sleep(time.Minute) // the limit recovers
		if _, err := a.Login(from(t, "203.0.113.5"), "ana", password); err != nil {
			t.Errorf("a minute after the attack ana is locked out elsewhere: %v", err)
		}
		// Unknown names have the same limit.
		for i := range perAccount.burst + 1 {
			_, err := a.Login(from(t, fmt.Sprintf("198.51.100.%d", i)), "nobody", "wrong")
			if limited := err != errBadCredentials; limited != (i == perAccount.burst) { //nolint:errorlint // as it is
				t.Errorf("attempt %d for a name that nobody has: %v", i, err)
			}
		}
		// One address has few attempts for all names together, and an IPv6 network counts as one address.
		n := 0
		for i := range 100 {
			if _, err := a.Login(from(t, fmt.Sprintf("2001:db8::%x", i)), fmt.Sprintf("name%d", i), "wrong"); err == errBadCredentials { //nolint:errorlint // as it is
				n++
			}
		}
		if n != perAddress.burst {
			t.Errorf("%d attempts from one network", n)
		}
	})
}

func TestLimiterForgets(t *testing.T) {
	var l limiter
	for i := range 3 * maxKeys {
		l.take(map[string]allowance{fmt.Sprint(i): perAccount})
	}
	if len(l.next) > maxKeys {
		t.Errorf("%d keys are kept", len(l.next))
	}
}

// TestCredentialsExpire advances the clock.
func TestCredentialsExpire(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := opened(t)
		ana := a.first(t)
		here := func(r *http.Request) bool {
			t.Helper()
			p, err := a.who(r)
			if err != nil && !isInputError(err) {
				t.Fatal(err)
			}
			return p != nil
		}
		used, unused := a.begin(t, ana, "192.0.2.1"), a.begin(t, ana, "192.0.2.1")
		p, err := a.who(used)
		if err != nil || p == nil {
			t.Fatal(p, err)
		}
		token, err := a.NewToken(With(t.Context(), &p.User), "CI", model.ScopeRead, "", 7)
		if err != nil {
			t.Fatal(err)
		}
		forever, err := a.NewToken(With(t.Context(), &p.User), "old CI", model.ScopeRead, "", 0)
		if err != nil {
			t.Fatal(err)
		}
		program := func(token string) *http.Request {
			r := httptest.NewRequestWithContext(from(t, "192.0.2.9"), http.MethodGet, "/api/v2/runs", nil)
			r.Header.Set("Authorization", "Bearer "+token)
			return r
		}
		for days := range 20 {
			if got, want := here(used), days < 14; got != want {
				t.Errorf("day %d: a session that is used: %v", days, got)
			}
			if days == 5 && here(unused) {
				t.Error("a session that nobody used for five days goes on")
			}
			if got, want := here(program(token)), days < 7; got != want {
				t.Errorf("day %d: a token for a week: %v", days, got)
			}
			soon, err := a.DB.ExpiringTokens(t.Context(), 3*day)
			if err != nil || (len(soon) == 1) != (days >= 4 && days < 7) {
				t.Errorf("day %d: expiring: %+v, %v", days, soon, err)
			}
			a.Flush(t.Context())
			time.Sleep(day) // sessions and tokens age
		}
		// A token that is used once a day, just before a user logs in.
		if !here(program(forever)) {
			t.Error("a token for ever does not count")
		}
		a.begin(t, ana, "192.0.2.1")
		a.Flush(t.Context())
		if list, err := a.DB.Tokens(t.Context()); err != nil || len(list) != 2 || !list[1].Used.Equal(time.Now()) {
			t.Errorf("tokens: %+v, %v", list, err)
		}
		if _, err := a.who(program(token)); err == nil || !strings.Contains(err.Error(), "expired on") {
			t.Errorf("an expired token: %v", err)
		}
		if err := a.Clean(t.Context()); err != nil {
			t.Fatal(err)
		}
		time.Sleep(auditDays*day + time.Second) // the audit log ages past its retention
		if !here(program(forever)) {
			t.Error("a token for ever expired")
		}
		a.Flush(t.Context())
		if err := a.Clean(t.Context()); err != nil {
			t.Fatal(err)
		}
		tokens, err := a.DB.Tokens(t.Context())
		if err != nil || len(tokens) != 1 || tokens[0].Address != "192.0.2.9" || time.Since(tokens[0].Used) > time.Hour {
			t.Errorf("tokens after a year: %+v, %v", tokens, err)
		}
		if log, err := a.Entries(t.Context(), model.AuditQuery{}); err != nil || len(log) != 0 {
			t.Errorf("the log after 400 days: %+v, %v", log, err)
		}
		link, err := a.Invite(With(t.Context(), &p.User), "ben", model.Viewer)
		if err != nil {
			t.Fatal(err)
		}
		time.Sleep(invitedLasts + time.Second)                                                                   // the invitation expires
		if _, err := a.Accept(t.Context(), strings.TrimPrefix(link, "/invite/"), "", password); err != errLink { //nolint:errorlint // as it is
			t.Errorf("an old invitation: %v", err)
		}
	})
}

// TestLoginWorksWithLockedDatabase logs a user in while another program locks the database. Pages and logins keep working,
// and their writes are stored afterward.
func TestLoginWorksWithLockedDatabase(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := opened(t)
		ana := a.first(t)
		before := a.begin(t, ana, "192.0.2.1")
		release, held := make(chan struct{}), make(chan struct{})
		done := make(chan error, 1)
		go func() { // ends with release
			done <- a.DB.Update(context.Background(), func(*store.Tx) error {
				close(held)
				<-release
				return nil
			})
		}()
		<-held
		begun := time.Now()
		p, err := a.Login(from(t, "192.0.2.1"), "ana", password)
		if err != nil {
			t.Fatal(err)
		}
		during := a.begin(t, p, "192.0.2.1")
		for name, r := range map[string]*http.Request{"before": before, "during": during} {
			if p, err := a.who(r); p == nil || err != nil {
				t.Errorf("the session from %s: %v, %v", name, p, err)
			}
		}
		if took := time.Since(begun); took > 8*time.Second {
			t.Errorf("it took %s", took)
		}
		close(release)
		if err := <-done; err != nil {
			t.Fatal(err)
		}
		a.later.failed = time.Time{}
		a.Flush(t.Context())
		a.known.forget(func(string, *login) bool { return true }) // as after a restart
		if p, err := a.who(during); p == nil || err != nil {
			t.Errorf("the session is not kept: %v, %v", p, err)
		}
		log, err := a.Entries(t.Context(), model.AuditQuery{Action: "login"})
		if err != nil || len(log) != 2 {
			t.Errorf("the log has %+v, %v", log, err)
		}
	})
}

// TestEndedBeforeItIsKept: a session that ended while the database was locked is not stored afterward.
func TestEndedBeforeItIsKept(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := opened(t)
		ana := a.first(t)
		a.later.failed = time.Now() // nobody waits for the database
		r := a.begin(t, ana, "192.0.2.1")
		if err := a.EndSession(t.Context(), ana, 0); err != nil {
			t.Fatal(err)
		}
		a.later.failed = time.Time{}
		a.Flush(t.Context())
		if p, err := a.who(r); p != nil || err != nil {
			t.Errorf("the session goes on: %v, %v", p, err)
		}
	})
}

func TestHashMatchesOnlyItsPassword(t *testing.T) {
	h := newHasher()
	hash, err := h.hash(t.Context(), "caf\u00e9 and two kettles")
	if err != nil || !strings.HasPrefix(hash, "$argon2id$v=19$m=19456,t=2,p=1$") {
		t.Fatalf("%q, %v", hash, err)
	}
	// Verification uses the parameters in the hash, not those for new hashes.
	h.memory, h.rounds = 64, 1
	for _, c := range []struct {
		hash, password string
		want           bool
	}{
		{hash, "caf\u00e9 and two kettles", true},
		{hash, "cafe\u0301 and two kettles", true}, // typed on another system
		{hash, "cafe and two kettles", false},
		{hash, "", false},
		{hash, strings.Repeat("x", 10<<20), false},
		{"", "", false},
	} {
		if got, err := h.matches(t.Context(), c.hash, c.password); got != c.want || err != nil {
			t.Errorf("%.20q: %v, %v", c.password, got, err)
		}
	}
	for _, bad := range []string{"x", "$argon2id$v=19$m=a$b$c", "$argon2id$v=19$m=64,t=1,p=1$!$!", "$2b$10$abc$d$e"} {
		if ok, err := h.matches(t.Context(), bad, "x"); ok || err == nil {
			t.Errorf("%q is taken for a hash", bad)
		}
	}
}
