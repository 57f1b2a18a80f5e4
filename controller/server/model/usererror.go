package model

// UserError is an error that the user can correct. Pages and the API show its text as it is.
type UserError string

// Error implements error.
func (e UserError) Error() string { return string(e) }
