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
	const shown = 10
	if len(hosts) > shown {
		return fmt.Sprintf("%s and %d more", strings.Join(hosts[:shown], ", "), len(hosts)-shown)
	}
	return strings.Join(hosts, ", ")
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

// Count writes a number with its noun, such as 1 host or 3 hosts.
func Count(n int, noun string) string {
	if n != 1 {
		noun += "s"
	}
	return fmt.Sprintf("%d %s", n, noun)
}

// Shorten cuts off a text after some bytes, and marks the cut with three dots.
func Shorten(text string, most int) string {
	if len(text) > most {
		return strings.ToValidUTF8(text[:most], "") + "..."
	}
	return text
}
