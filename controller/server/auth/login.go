package auth

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"time"
)

// errWrong does not say which of the two is wrong.
const errWrong = Mistake("This name and password do not belong together.")

// knownFor is how long an address counts as one that a person logs in from.
const knownFor = 60 * day

// Login finds the person of a name and a password. It takes as long for names that do
// not exist, and says the same.
//
// Attempts are counted by address and by account. Those from addresses that the person
// logs in from are counted apart, so that strangers cannot lock him out.
func (a *Access) Login(ctx context.Context, typed, password string) (*Person, error) {
	address := addressIn(ctx)
	name, nameErr := NameOf(typed) // "" where nobody can have it
	account := "account " + name
	familiar, err := a.logsInFrom(ctx, name, address)
	if err != nil {
		return nil, err
	}
	if familiar {
		account += " " + network(address)
	}
	counted := map[string]allowance{account: perAccount, "address " + network(address): perAddress}
	wait, err := a.takeAttempt(ctx, counted)
	if err != nil {
		return nil, err
	}
	if wait > 0 {
		return nil, mistake("Too many attempts. Try again in %d seconds.", int(wait.Seconds())+1)
	}
	p, hash := &Person{Name: name}, ""
	err = a.db.Read().QueryRowContext(ctx, "SELECT id, role, password FROM people WHERE name = $1 AND removed = 0", name).Scan(&p.ID, &p.Role, &hash)
	if err != nil && !errors.Is(err, sql.ErrNoRows) {
		return nil, fmt.Errorf("reading the database: %w", err)
	}
	ok, err := a.hasher.matches(ctx, hash, password)
	if err != nil {
		a.giveAttempt(ctx, counted)
		return nil, err
	}
	if !ok || nameErr != nil {
		a.failed(ctx, p)
		return nil, errWrong
	}
	a.giveAttempt(ctx, counted)
	return p, nil
}

// logsInFrom tells whether a person has logged in from an address lately.
func (a *Access) logsInFrom(ctx context.Context, name, address string) (bool, error) {
	var n int
	err := a.db.Read().QueryRowContext(ctx, "SELECT count(*) FROM (SELECT id FROM audit WHERE who = $1 AND action = 'login' AND address = $2 AND at > $3 LIMIT 1) x",
		name, address, time.Now().Add(-knownFor).UnixMilli()).Scan(&n)
	if err != nil {
		return false, fmt.Errorf("reading the database: %w", err)
	}
	return n > 0, nil
}

// failed notes a failed login. What was typed as a name may be a password, so that only
// names of people are kept. A flood of failures does not fill the log.
func (a *Access) failed(ctx context.Context, p *Person) {
	if a.attempts.take(map[string]allowance{"log": perLog}) > 0 {
		return
	}
	if p.ID == 0 {
		a.Log(ctx, "login failed", "", "nobody has the name that was given")
		return
	}
	a.Log(ctx, "login failed", p.Name, "wrong password")
}

// SetPassword changes the password of the person who asks, and ends his other sessions.
func (a *Access) SetPassword(ctx context.Context, old, password string) error {
	p := From(ctx)
	if p == nil || p.Token != "" {
		return mistake("A password is changed by the person who is logged in.")
	}
	if _, err := a.Login(With(ctx, nil), p.Name, old); err != nil {
		if errors.Is(err, errWrong) {
			return mistake("The present password is another one.")
		}
		return err
	}
	if err := checkPassword(p.Name, password); err != nil {
		return err
	}
	hash, err := a.hasher.hash(ctx, password)
	if err != nil {
		return err
	}
	return a.change(ctx, p.ID, current(ctx), func(tx *sql.Tx) error {
		return errors.Join(
			execute(ctx, tx, "UPDATE people SET password = $1 WHERE id = $2", hash, p.ID),
			endSessions(ctx, tx, p.ID, current(ctx)),
			a.note(ctx, tx, "password changed", p.Name, "other sessions ended"),
		)
	})
}
