package packages

import (
	"cmp"
	"strings"
)

// CompareRPM compares versions of RPM packages as rpm does: the epoch, the version, the
// release. It is negative where a is older. A part that one of them lacks does not count.
func CompareRPM(a, b string) int {
	ea, a := debEpoch(a)
	eb, b := debEpoch(b)
	if c := compareRPMPart(cmp.Or(ea, "0"), cmp.Or(eb, "0")); c != 0 {
		return c
	}
	va, ra := debRevision(a)
	vb, rb := debRevision(b)
	if c := compareRPMPart(va, vb); c != 0 || ra == "" || rb == "" {
		return c
	}
	return compareRPMPart(ra, rb)
}

// compareRPMPart compares runs of digits or letters, and ignores separators. A tilde sorts before everything,
// including the end, and a caret before everything but the end.
func compareRPMPart(a, b string) int {
	other := func(r rune) bool { return r != '~' && r != '^' && (r > 127 || !Alphanumeric(byte(r))) }
	for {
		a, b = strings.TrimLeftFunc(a, other), strings.TrimLeftFunc(b, other)
		for _, sign := range []byte{'~', '^'} {
			x, y := a != "" && a[0] == sign, b != "" && b[0] == sign
			switch {
			case x && y:
				return compareRPMPart(a[1:], b[1:])
			case sign == '~' && x, sign == '^' && y && a == "", sign == '^' && x && b != "":
				return -1
			case sign == '~' && y, sign == '^' && x, sign == '^' && y:
				return 1
			}
		}
		if a == "" || b == "" {
			return cmp.Compare(len(a), len(b))
		}
		digits := isDigit(a[0])
		run := func(s string) int {
			n := 0
			for n < len(s) && Alphanumeric(s[n]) && isDigit(s[n]) == digits {
				n++
			}
			return n
		}
		n, m := run(a), run(b)
		if m == 0 { // numbers are newer than letters
			if digits {
				return 1
			}
			return -1
		}
		x, y := a[:n], b[:m]
		if digits {
			x, y = strings.TrimLeft(x, "0"), strings.TrimLeft(y, "0")
			if c := cmp.Compare(len(x), len(y)); c != 0 {
				return c
			}
		}
		if c := cmp.Compare(x, y); c != 0 {
			return c
		}
		a, b = a[n:], b[m:]
	}
}

// apkWords are the suffixes of Alpine versions that sort before the plain version.
var apkWords = strings.NewReplacer("_alpha", "~alpha", "_beta", "~beta", "_pre", "~pre", "_rc", "~rc", "_", "+")

// CompareApk compares versions of Alpine packages.
func CompareApk(a, b string) int { return CompareDeb(apkWords.Replace(a), apkWords.Replace(b)) }

// Alphanumeric reports whether c is an ASCII letter or digit.
func Alphanumeric(c byte) bool {
	return c >= '0' && c <= '9' || c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z'
}
