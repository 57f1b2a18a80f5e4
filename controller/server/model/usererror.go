package model

// UserError is an error that the user can correct. Pages and the API show its text as it is.
type UserError string

// Error implements error.
func (e UserError) Error() string { return string(e) }

// NotFoundError reports that something a user named does not exist. Its text is shown as it is.
type NotFoundError string

// Error implements error.
func (e NotFoundError) Error() string { return string(e) }

// ForbiddenError reports that a user may not do something. Its text is shown as it is.
type ForbiddenError string

// Error implements error.
func (e ForbiddenError) Error() string { return string(e) }

// ConflictError is a UserError about an action that the current state does not allow.
type ConflictError struct{ UserError }

// Conflict returns a ConflictError.
func Conflict(text string) error { return ConflictError{UserError(text)} }

// Unwrap returns the UserError.
func (e ConflictError) Unwrap() error { return e.UserError }
