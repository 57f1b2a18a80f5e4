package wire

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
)

// NewerRelease tells whether release a is strictly newer than b, by the rules of
// semantic versions: a candidate as 1.2.3-rc.1 comes before 1.2.3. Commits between two
// releases go by their time: 1.2.4-0.20260102150405-0123456789ab lies between 1.2.3 and
// 1.2.4. What is no MAJOR.MINOR.PATCH is never newer.
func NewerRelease(a, b string) bool {
	x, okX := parseRelease(a)
	y, okY := parseRelease(b)
	if !okX || !okY {
		return false
	}
	if c := slices.Compare(x.number[:], y.number[:]); c != 0 {
		return c > 0
	}
	return comparePrerelease(x.prerelease, y.prerelease) > 0
}

// OlderRelease tells whether release a is known to be older than b. Names without a
// number, which were commits, are from before those with one.
func OlderRelease(a, b string) bool {
	_, okA := parseRelease(a)
	_, okB := parseRelease(b)
	return okB && !okA || NewerRelease(b, a)
}

type parsedRelease struct {
	number     [3]int
	prerelease string // what follows the dash
}

func parseRelease(s string) (r parsedRelease, ok bool) {
	s, _, _ = strings.Cut(strings.TrimPrefix(strings.TrimSpace(s), "v"), "+")
	s, r.prerelease, _ = strings.Cut(s, "-")
	parts := strings.Split(s, ".")
	if len(parts) != 3 {
		return r, false
	}
	for i, p := range parts {
		n, err := strconv.Atoi(p)
		if err != nil || n < 0 {
			return r, false
		}
		r.number[i] = n
	}
	return r, true
}

// comparePrerelease orders what follows the dash in two names of the same number. A
// build that knows neither tag nor commit ("devel") is neither newer nor older.
func comparePrerelease(a, b string) int {
	switch {
	case a == b || a == "devel" || b == "devel":
		return 0
	case a == "":
		return 1
	case b == "":
		return -1
	}
	return slices.CompareFunc(strings.Split(a, "."), strings.Split(b, "."), func(a, b string) int {
		n, errA := strconv.ParseUint(commitTime(a), 10, 64)
		m, errB := strconv.ParseUint(commitTime(b), 10, 64)
		switch {
		case errA == nil && errB == nil:
			return cmp.Compare(n, m)
		case errA == nil:
			return -1
		case errB == nil:
			return 1
		}
		return strings.Compare(a, b)
	})
}

// commitTime leaves out what follows the time of a commit: its name tells no order.
func commitTime(s string) string {
	if at, _, ok := strings.Cut(s, "-"); ok && len(at) == len("20060102150405") {
		return at
	}
	return s
}
