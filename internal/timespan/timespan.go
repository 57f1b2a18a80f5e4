// Package timespan parses durations that users may give in days.
package timespan

import (
	"strconv"
	"strings"
	"time"
)

// Parse reads days such as 14d, or a duration, from a second to ten years. A bare number is
// refused: it could mean days or seconds.
func Parse(text string) (time.Duration, bool) {
	const day = 24 * time.Hour
	d, err := time.ParseDuration(text)
	if days, ok := strings.CutSuffix(text, "d"); ok {
		var n uint64
		n, err = strconv.ParseUint(days, 10, 16)
		d = time.Duration(n) * day
	}
	return d, err == nil && d >= time.Second && d <= 3650*day
}
