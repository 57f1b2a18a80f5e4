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
