package yamlfile

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"
)

// Duration is a time span, written as 90d, 36h or 15m.
type Duration time.Duration

const (
	day = 24 * time.Hour
	// longest bounds durations so that time arithmetic does not overflow.
	longest = 100 * 365 * day
)

// UnmarshalText implements encoding.TextUnmarshaler.
func (d *Duration) UnmarshalText(text []byte) error {
	n, unit, err := Number(string(text))
	times := map[string]time.Duration{"d": day, "h": time.Hour, "m": time.Minute, "s": time.Second}[unit]
	if err != nil || times == 0 || n > float64(longest/times) {
		return fmt.Errorf("%q is not a duration, such as 90d or 36h", text)
	}
	*d = Duration(n * float64(times))
	return nil
}

// Number splits a number from its unit.
func Number(text string) (n float64, unit string, err error) {
	digits := strings.TrimRight(text, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ%")
	unit = text[len(digits):]
	n, err = strconv.ParseFloat(strings.TrimSpace(digits), 64)
	if err == nil && (n < 0 || math.IsNaN(n) || math.IsInf(n, 0)) {
		err = strconv.ErrRange
	}
	return n, unit, err
}
