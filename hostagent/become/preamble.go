package become

import "strings"

// Preamble returns what the become command printed before the worker began, as ansible-core's
// connection "local" reports it. With strip, that is only standard error after the password prompt.
func (w *process) Preamble(strip bool) (stdout, stderr string) {
	w.stderr.mu.Lock()
	text := string(w.stderr.early) + string(w.stderr.buf)
	w.stderr.mu.Unlock()
	if !strip {
		return w.greeting, text
	}
	if w.prompt != nil {
		if at := w.prompt.FindStringIndex(text); at != nil {
			text = strings.TrimLeft(text[at[1]:], " \t\r\n")
		}
	}
	return "", text
}
