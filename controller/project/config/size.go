package config

import (
	"strconv"
	"strings"
)

var sizeUnits = map[string]int64{
	"": 1, "b": 1, "kb": 1e3, "mb": 1e6, "gb": 1e9,
	"k": 1 << 10, "m": 1 << 20, "g": 1 << 30, "kib": 1 << 10, "mib": 1 << 20, "gib": 1 << 30,
}

// ParseSize reads a positive size of at most 1 TiB.
func ParseSize(text string) (int64, bool) {
	unit := strings.TrimLeft(text, "0123456789")
	n, err := strconv.ParseInt(strings.TrimSuffix(text, unit), 10, 64)
	factor := sizeUnits[strings.ToLower(strings.TrimSpace(unit))]
	if err != nil || factor == 0 || n < 1 || n > (1<<40)/factor {
		return 0, false
	}
	return n * factor, true
}

// RateSyntax describes the values that ParseRate accepts.
const RateSyntax = "0, or a whole number of bytes per second with a unit, such as 1500kB or 10MB, and at least 1kB"

// ParseRate reads a transfer rate in bytes per second, where 0 means no limit. It refuses units such
// as Mb, which often mean bits.
func ParseRate(text string) (int64, bool) {
	n, _ := ParseSize(text)
	return n, text == "0" || n >= 1000 && !strings.HasSuffix(text, "b")
}
