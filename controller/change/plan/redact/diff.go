package redact

import (
	"slices"
	"strings"

	"volant/controller/project/secrecy"
	"volant/internal/lazyregexp"
	"volant/internal/masking"
)

func kindOfFile(text string) kind {
	if strings.HasPrefix(text, "#!") {
		return shell
	}
	return content
}

// blockScalar matches a key of YAML whose value is on the following lines.
var blockScalar = lazyregexp.New(`^[ -]*([\w.-]+): +[|>][+-]?\s*$`)

// blockLines adds to secret the lines of a text that only their neighbors show to be secrets: those of
// private keys, of blocks under the name of a secret in YAML, and of wrapped base64.
func (t *Task) blockLines(text string, secret map[string]bool) {
	if !strings.Contains(text, "\n") {
		return
	}
	var inKey bool
	indent := -1 // of the key of the open block
	unwrapped := t.named.Hide(t.run.For(t.host).Hide(text))
	var kept map[string]bool
	if unwrapped != text {
		kept = setOf(unwrapped)
	}
	if kept == nil && !strings.Contains(text, "-----") && !mayOpenBlock(text) {
		return
	}
	for line := range strings.Lines(text) {
		word, depth := strings.TrimSpace(line), len(line)-len(strings.TrimLeft(line, " "))
		if word == "" {
			continue
		}
		if depth <= indent {
			indent = -1
		}
		wrapped := kept != nil && !kept[word] && base64Line.MatchString(word)
		switch {
		case strings.Contains(word, "-----"):
			inKey = strings.Contains(word, "PRIVATE KEY") && !strings.Contains(word, "-----END")
		case inKey || indent >= 0 || wrapped:
			secret[word] = !strings.ContainsAny(word, " \t;|&`") && (base64Line.MatchString(word) || !secrecy.IsPublic(word))
		case mayOpenBlock(word):
			key := blockScalar.FindStringSubmatch(line)
			if key != nil && secrecy.SecretName(key[1]) {
				indent = depth
			}
		}
	}
}

// mayOpenBlock is a quick test that each text with a match of blockScalar passes.
func mayOpenBlock(text string) bool {
	return strings.Contains(text, " |") || strings.Contains(text, " >")
}

var base64Line = lazyregexp.New(`^[A-Za-z\d+/]{8,}=*$`)

// withoutBlocks hides the lines that blockLines finds.
func (t *Task) withoutBlocks(text string) string {
	secret := map[string]bool{}
	t.blockLines(text, secret)
	if len(secret) == 0 {
		return text
	}
	var out strings.Builder
	for line := range strings.Lines(text) {
		out.WriteString(hideLine(line, secret))
	}
	return out.String()
}

func hideLine(line string, secret map[string]bool) string {
	word := strings.TrimSpace(line)
	if secret[word] {
		return strings.Replace(line, word, Hidden, 1)
	}
	return line
}

// diffLine is a line of a unified diff.
type diffLine struct {
	sign       string // " ", "-" or "+"; "" for other lines
	raw, shown string // without the sign
}

func splitDiff(diff string) []diffLine {
	lines := make([]diffLine, 0, strings.Count(diff, "\n")+1)
	for line := range strings.Lines(diff) {
		header := strings.HasPrefix(line, "--- before") || strings.HasPrefix(line, "+++ after")
		if header || !strings.Contains(" -+", line[:1]) {
			lines = append(lines, diffLine{raw: line})
		} else {
			lines = append(lines, diffLine{sign: line[:1], raw: line[1:]})
		}
	}
	return lines
}

// Diff masks a unified diff. sides are the whole texts that were compared, as far as they are known.
// A line in which a secret changes stays in the diff, and has Changed on its new side.
func (t *Task) Diff(diff string, sides ...string) string { return t.diff(diff, sides, false) }

// Unplanned returns a Task for texts outside of a plan, where no value is unknown. run may be nil.
func Unplanned(run *masking.Masker) *Task { return New(run, "\x00").Task("", nil) }

// PrivateDiff is Diff for a file that few may read. It also hides the words that look like random tokens.
func (t *Task) PrivateDiff(diff string, sides ...string) string { return t.diff(diff, sides, true) }

func (t *Task) diff(diff string, sides []string, private bool) string {
	lines, secret, k := splitDiff(diff), map[string]bool{}, content
	var unsigned strings.Builder
	unsigned.Grow(len(diff))
	for _, l := range lines {
		unsigned.WriteString(l.raw)
	}
	for _, side := range append(slices.Clip(sides), unsigned.String()) {
		t.blockLines(side, secret)
		k = max(k, kindOfFile(side))
	}
	var added []string // the added lines that have secrets
	for i := range lines {
		l := &lines[i]
		if strings.HasPrefix(l.raw, "--- ") || strings.HasPrefix(l.raw, "+++ ") {
			l.shown = t.mask(l.raw, destination, false)
			continue
		}
		l.shown = t.maskLine(hideLine(l.raw, secret), k)
		if private && !secrecy.PublicKey.MatchString(l.raw) {
			x := &text{s: l.shown}
			x.hideGenerated()
			l.shown = x.String()
		}
		if l.sign == "+" && l.shown != l.raw && len(added) < maxPatterns && !slices.Contains(added, l.shown) {
			added = append(added, l.shown)
		}
	}
	var out strings.Builder
	out.Grow(len(diff))
	hasOldContent := len(sides) > 0 && sides[0] != ""
	old := map[string]bool{} // the secrets of the removed lines of this hunk
	for _, l := range lines {
		switch {
		case strings.HasPrefix(l.raw, "@@") && l.sign == "":
			clear(old)
		case l.sign == "-" && hasOldContent && t.run.Incomplete():
			l.shown = Hidden + "\n"
		case l.sign == "-":
			l.shown = hideOld(l.shown, added)
			for _, v := range l.secrets() {
				old[v] = true
			}
		case l.sign == "+" && len(old) > 0:
			l.shown = markChanged(l, old)
		}
		out.WriteString(l.sign)
		out.WriteString(l.shown)
	}
	return out.String()
}

// maskLine masks a line of a file. In a script, a line that is only a value is not taken for a program.
func (t *Task) maskLine(line string, k kind) string {
	if k == shell && len(strings.Fields(line)) == 1 && !strings.ContainsAny(line, ";&|") && !ordinary.MatchString(strings.TrimSpace(line)) {
		k = content
	}
	return t.mask(line, k, true)
}

// DiffAgain masks the secrets that became known after Diff returned a text.
func (t *Task) DiffAgain(diff string) string {
	var out strings.Builder
	for _, l := range splitDiff(diff) {
		k := content
		switch {
		case l.sign == "":
			k = destination
		case strings.ContainsAny(l.raw, " ;&|"):
			k = shell // which hides the least
		}
		out.WriteString(l.sign + t.mask(l.raw, k, false))
	}
	return out.String()
}

// maxPatterns bounds the added lines that each removed line is compared with.
const maxPatterns = 200

// lead matches the end of what stands before a value: its name and a separator.
var lead = lazyregexp.New(`\w*\W*$`)

// hideOld hides, in a removed line, what stands where one of the added lines has a secret.
func hideOld(line string, added []string) string {
	if len(added) == 0 || secrecy.PublicKey.MatchString(line) {
		return line
	}
	x := &text{s: line, kind: request}
	for _, pattern := range added {
		parts := strings.Split(strings.TrimSpace(pattern), Hidden)
		for i, part := range parts[:len(parts)-1] {
			x.hideBetween(part, parts[i+1], i == 0)
		}
	}
	x.hideGenerated()
	return x.String()
}

// hideGenerated hides the words that look like random tokens.
func (x *text) hideGenerated() {
	for _, at := range longWord.FindAllStringIndex(x.s, -1) {
		start := at[0] + max(0, len(setting.FindString(x.s[at[0]:at[1]]))-1)
		if isGenerated(x.s[start:at[1]]) {
			x.hide(start, at[1])
		}
	}
}

// hideBetween hides the value that has the neighbors of a secret in another line. first says that
// before is all of that line's beginning.
func (x *text) hideBetween(before, after string, first bool) {
	line := strings.TrimRight(x.s, " \t\r\n")
	start := len(line) - len(strings.TrimLeft(line, " \t"))
	whole := first && strings.HasPrefix(line[start:], before)
	key := lead.FindString(before)
	switch {
	case whole:
		start += len(before)
	case key != "" && isAlphanumeric(key[0]) && strings.Contains(line, key):
		start = strings.Index(line, key) + len(key)
	case after != "" && !isAlphanumeric(after[0]) && len(after) > 3 && key != "" && strings.HasSuffix(line, after):
		separator := strings.LastIndex(strings.TrimSuffix(line, after), key[len(key)-1:])
		start = max(start, separator+1)
	default:
		return
	}
	v := line[start:]
	switch {
	case after != "" && strings.HasSuffix(v, after):
		v = strings.TrimSuffix(v, after)
	case before == "" && (after != "" || strings.ContainsAny(v, " \t") || setting.MatchString(v)): // an unrelated line
		return
	case after != "":
		v, _, _ = strings.Cut(v, after[:1])
	}
	if v != "" && !secrecy.IsPublic(v) {
		x.hide(start, start+len(v))
	}
}

// secrets returns what each Hidden in the line stands for, together with the name before it.
func (l diffLine) secrets() (values []string) {
	if l.raw == l.shown {
		return nil
	}
	parts := strings.Split(l.shown, Hidden)
	rest := strings.TrimPrefix(l.raw, parts[0])
	for i, part := range parts[1:] {
		v := strings.TrimSuffix(rest, part)
		if i+2 < len(parts) {
			v, rest, _ = strings.Cut(rest, part)
		}
		values = append(values, name.FindString(lead.FindString(parts[i]))+"="+strings.TrimSpace(v))
	}
	return values
}

// markChanged returns an added line with Changed for each of its secrets that is not among the old ones.
func markChanged(l diffLine, old map[string]bool) string {
	parts := strings.SplitAfter(l.shown, Hidden)
	for i, v := range l.secrets() {
		if !old[v] {
			parts[i] = strings.TrimSuffix(parts[i], Hidden) + Changed
		}
	}
	return strings.Join(parts, "")
}

// PublicKeys returns the lines of a diff that add or remove a public key, or "" if there are none.
func PublicKeys(diff string) string {
	var out strings.Builder
	for _, l := range splitDiff(diff) {
		if (l.sign == "+" || l.sign == "-") && IsPublicKeys(l.raw) {
			out.WriteString(l.sign + l.raw)
		}
	}
	return out.String()
}

// authorizedKey matches a line of authorized_keys or known_hosts.
var authorizedKey = lazyregexp.New(`^\s*(?:(?:[^\s"]|"(?:[^"\\]|\\.)*")+ )?(?:ssh-|ecdsa-|sk-)[\w@.-]+ AAAA|^\s*$`)

// IsPublicKeys reports whether a text has public keys for SSH, and nothing else.
func IsPublicKeys(text string) bool {
	other := func(line string) bool { return !authorizedKey.MatchString(line) }
	return strings.Contains(text, " AAAA") && !slices.ContainsFunc(strings.Split(text, "\n"), other)
}
