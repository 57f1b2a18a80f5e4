package py

import "unicode/utf8"

// Fnmatch is fnmatch.fnmatchcase: *, ?, [seq] and [!seq] over the whole name, where * also matches
// slashes. Its time is at most proportional to the product of both lengths.
func Fnmatch(pattern, name string) bool {
	// After a mismatch, matching resumes at the last *, one character further in the name.
	star, from := -1, 0
	p, n := 0, 0
	for {
		if p == len(pattern) && n == len(name) {
			return true
		}
		if p < len(pattern) {
			if pattern[p] == '*' {
				star, from = p, n
				p++
				continue
			}
			if ok, width, size := one(pattern[p:], name[n:]); ok {
				p, n = p+width, n+size
				continue
			}
		}
		if star < 0 || from >= len(name) {
			return false
		}
		from++
		p, n = star+1, from
	}
}

// one matches the first element of pattern, which is not *, against the first character of name.
// width is the length of the element, and size that of the character.
func one(pattern, name string) (ok bool, width, size int) {
	if name == "" {
		return false, 0, 0
	}
	r, size := utf8.DecodeRuneInString(name)
	switch pattern[0] {
	case '?':
		return true, 1, size
	case '[':
		if ok, width := class(pattern, r); width > 0 {
			return ok, width, size
		}
	}
	return pattern[0] == name[0], 1, 1
}

// class matches r against the bracket expression that pattern begins with. width is the
// expression's length, or 0 if it is not closed and the bracket is a literal.
func class(pattern string, r rune) (ok bool, width int) {
	i := 1
	negate := i < len(pattern) && pattern[i] == '!'
	if negate {
		i++
	}
	start := i
	if i < len(pattern) && pattern[i] == ']' {
		i++
	}
	for i < len(pattern) && pattern[i] != ']' {
		i++
	}
	if i >= len(pattern) {
		return false, 0
	}
	set := []rune(pattern[start:i])
	for j := 0; j < len(set); j++ {
		if j+2 < len(set) && set[j+1] == '-' {
			ok = ok || set[j] <= r && r <= set[j+2]
			j += 2
			continue
		}
		ok = ok || set[j] == r
	}
	return ok != negate, i + 1
}
