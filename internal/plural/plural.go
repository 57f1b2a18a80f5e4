// Package plural writes a number with its noun.
package plural

import "strconv"

// Count returns a text such as "1 host" or "3 hosts". The plural of noun must be regular.
func Count(n int, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return strconv.Itoa(n) + " " + noun + "s"
}
