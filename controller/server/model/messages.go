package model

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// Errorf returns a UserError.
func Errorf(format string, args ...any) error {
	return UserError(fmt.Sprintf(format, args...))
}

// HostList names the first hosts of a list.
func HostList(hosts []string) string {
	return NamesOf(hosts, 0).String()
}

// These are parts of the description of a limit.
const (
	ChosenHosts      = "individually selected hosts"
	WithoutHeldHosts = ", without held hosts"
)

// LimitText formats a recorded limit for display. A long list of hosts was passed as a file.
func LimitText(limit string) string {
	if own, _, ok := strings.Cut(limit, ",@/proc/self/fd/"); ok {
		return own + WithoutHeldHosts
	}
	own, _, ok := strings.Cut(limit, "&@")
	if own = strings.TrimSuffix(own, ","); ok && own != "" {
		return own + ", narrowed to " + ChosenHosts
	} else if ok {
		return ChosenHosts
	}
	return limit
}

// Refusal returns the text of an error that says why a run is not admitted, or "".
func Refusal(err error) string {
	if text, ok := errors.AsType[UserError](err); ok {
		return string(text)
	}
	text, _ := errors.AsType[NotFoundError](err)
	return string(text)
}

// Without returns the hosts that are not among some sorted ones.
func Without(hosts, sorted []string) []string {
	return slices.DeleteFunc(slices.Clone(hosts), func(h string) bool { _, found := slices.BinarySearch(sorted, h); return found })
}

// Within returns the hosts that are among some sorted ones.
func Within(hosts, sorted []string) []string {
	return slices.DeleteFunc(slices.Clone(hosts), func(h string) bool { _, found := slices.BinarySearch(sorted, h); return !found })
}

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
