//go:build !linux || portable

package plugins

// inheritedState is not supported: without /proc, two processes cannot be compared.
func inheritedState() (state string, supported bool) { return "", false }
