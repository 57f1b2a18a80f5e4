package facts

import "strings"

// osRelease reads /etc/os-release, or the vendor's copy. Its names are in lower case.
func osRelease() (map[string]string, error) {
	text := lines("/etc/os-release")
	if text == nil {
		text = lines("/usr/lib/os-release")
	}
	words, ok := shellWords(strings.Join(text, "\n"))
	if !ok {
		return nil, &HandBack{Reason: "os-release has an unterminated quote"}
	}
	out := make(map[string]string, len(words))
	for _, w := range words {
		if k, v, ok := strings.Cut(w, "="); ok {
			out[strings.ToLower(k)] = v
		}
	}
	return out, nil
}

// shellWords splits text as Python's shlex class does with posix and
// whitespace_split set: comments begin anywhere outside of quotes. It is false for
// an open quote.
func shellWords(text string) (words []string, ok bool) {
	var word []byte
	inWord, quote := false, byte(0)
	end := func() {
		if inWord {
			words = append(words, string(word))
		}
		word, inWord = word[:0], false
	}
	for i := 0; i < len(text); i++ {
		c := text[i]
		switch {
		case quote != 0 && c == quote:
			quote = 0
		case c == '\\' && quote != '\'':
			if i++; i >= len(text) {
				return nil, false
			}
			if quote == '"' && text[i] != '\\' && text[i] != '"' {
				word = append(word, '\\')
			}
			word, inWord = append(word, text[i]), true
		case quote != 0:
			word = append(word, c)
		case c == '"' || c == '\'':
			quote, inWord = c, true
		case c == '#':
			end()
			for i < len(text) && text[i] != '\n' {
				i++
			}
		case strings.IndexByte(" \t\r\n", c) >= 0:
			end()
		default:
			word, inWord = append(word, c), true
		}
	}
	end()
	return words, quote == 0
}
