package actions

import (
	"context"

	"volant/wire"
)

// UndoHost is a Host that accepts requests for its undo stores. No action in the table uses it, so
// playbooks cannot.
type UndoHost interface {
	Host
	// Undo sends a request to the store of the user that modules run as with a login.
	// Its error is a NoStore if the host has no agent that keeps undo data.
	Undo(ctx context.Context, login Login, req *wire.UndoRequest) (*wire.UndoReply, error)
}

// NoStore says why a host has no undo store.
type NoStore string

// Error returns the reason.
func (e NoStore) Error() string { return string(e) }

// Login is a recorded way to reach a host.
type Login struct {
	Variables []LoginVariable // later ones replace earlier ones
	// PlayFile, PlayDir and PlayKey name the play that it came from, for the record of the undo.
	PlayFile, PlayDir, PlayKey string
	// Connected, if set, receives the account that has logged in, or "" if ssh chose it.
	Connected func(account string)
}

// LoginVariable is a connection or become variable for one request.
type LoginVariable struct {
	Names []string // all its aliases
	Value any      // never a template
	Rank  Rank
}

// Rank is the precedence of a LoginVariable.
type Rank int

// Precedences of a LoginVariable.
const (
	BelowInventory Rank = iota
	BelowExtraVars
	AboveAll
)
