package ui

import (
	"net/http"
	"net/url"
	"time"
)

// readerZone returns the time zone of the reader's browser, which the script keeps in a cookie.
// Without the script, pages show times in the server's zone, so that is the default.
func readerZone(r *http.Request) *time.Location {
	const longest = 100
	cookie, err := r.Cookie("volant_zone")
	if err != nil || cookie.Value == "" || len(cookie.Value) > longest {
		return time.Local
	}
	name, _ := url.PathUnescape(cookie.Value) // "" if it is malformed
	zone, err := time.LoadLocation(name)
	if err != nil || name == "" {
		return time.Local
	}
	return zone
}
