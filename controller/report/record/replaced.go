package record

import (
	"slices"
	"strings"

	"volant/controller/change/plan/redact"
	"volant/internal/masking"
	"volant/internal/py/value"
)

// A run knows only the present value of a secret. After a rotation, the old side of a diff has the
// previous one, which hosts may still use. So a diff that adds a secret hides what it removes.

const (
	// hiddenPrevious differs from Hidden, or the masked sides would be equal and the diff empty.
	hiddenPrevious = redact.Previous
	// maxFrames bounds the lines that each removed line is compared with.
	maxFrames = 100
)

// hideReplacedInDiffs hides the text that secrets replace in the diffs of a result.
func (s *Secrets) hideReplacedInDiffs(shown *value.Dict) {
	diffs := diffsOf(shown)
	changed := false
	for i, d := range diffs {
		diffs[i] = s.hideReplacedInDiff(d)
		changed = changed || diffs[i] != d
	}
	if !changed {
		return
	}

	if _, single := shown.Lookup("diff").(*value.Dict); single {
		shown.Set("diff", diffs[0])
		return
	}
	list := value.ListOf()
	for _, d := range diffs {
		list.Items = append(list.Items, d)
	}
	shown.Set("diff", list)
}

// hideReplacedInDiff returns a copy of a diff, or the diff itself if it adds no secret.
func (s *Secrets) hideReplacedInDiff(d *value.Dict) *value.Dict {
	if before, after := d.Lookup("before"), d.Lookup("after"); s.addsSecret(before, after) {
		before, after = s.hideReplacedValue(before, after, 0)
		d = d.Clone()
		d.Set("before", before)
		d.Set("after", after)
	}

	prepared, _ := d.Str("prepared")
	if removed, added := sidesOf(prepared); s.addsSecret(removed, added) {
		d = d.Clone()
		d.Set("prepared", hideRemovedLines(s.Masker.Hide(prepared)))
	}
	return d
}

// hideReplacedValue is HideReplaced for the sides of a diff, which may be dictionaries.
func (s *Secrets) hideReplacedValue(before, after any, depth int) (_, _ any) {
	if !s.addsSecret(before, after) {
		return before, after
	}

	oldText, oldIsText := value.Text(before)
	newText, newIsText := value.Text(after)
	if oldIsText && newIsText {
		return s.HideReplaced(oldText, newText)
	}

	oldDict, oldIsDict := before.(*value.Dict)
	newDict, newIsDict := after.(*value.Dict)
	if !oldIsDict || !newIsDict || depth > maxDepth {
		return hiddenPrevious, after
	}
	oldDict = oldDict.Clone()
	for key, replacement := range newDict.All() {
		if was, ok := oldDict.Get(key); ok {
			hidden, _ := s.hideReplacedValue(was, replacement, depth+1)
			oldDict.Set(key, hidden)
		}
	}
	return oldDict, after
}

// addsSecret reports whether after replaces something, and has some secret more often than before.
// Any replaced text counts if a secret is empty.
func (s *Secrets) addsSecret(before, after any) bool {
	if before == nil || after == nil {
		return false
	}
	oldText, newText := value.Str(before), value.Str(after)
	if oldText == "" {
		return false
	}

	if _, isText := value.Text(before); isText && s.Incomplete() {
		return oldText != newText
	}

	isAdded := func(secret string) bool { return strings.Count(newText, secret) > strings.Count(oldText, secret) }
	if found := s.In(after); len(found) > 0 && slices.ContainsFunc(found, isAdded) {
		return true
	}

	// In does not find a secret in wrapped base64.
	hidden := s.Masker.Hide(newText)
	return hidden != newText && strings.Count(hidden, Hidden) > strings.Count(s.Masker.Hide(oldText), Hidden)
}

// HideReplaced returns two versions of a text. If after adds a secret, both are masked, and so are
// the lines that only before has.
func (s *Secrets) HideReplaced(before, after string) (_, _ string) {
	if !s.addsSecret(before, after) {
		return before, after
	}

	after = s.Masker.Hide(after)
	r := newReplacement(after)
	var out strings.Builder
	for line := range strings.Lines(s.Masker.Hide(before)) {
		out.WriteString(r.hide(line))
	}
	previous := masking.Of(r.previous...)
	return previous.Hide(out.String()), previous.Hide(after)
}

// sidesOf returns the removed and the added lines of a unified diff.
func sidesOf(diff string) (removed, added string) {
	var minus, plus strings.Builder
	for line := range strings.Lines(diff) {
		switch line[0] {
		case '-':
			minus.WriteString(line[1:])
		case '+':
			plus.WriteString(line[1:])
		}
	}
	return minus.String(), plus.String()
}

// hideRemovedLines is HideReplaced for a masked unified diff.
func hideRemovedLines(diff string) string {
	_, added := sidesOf(diff)
	r := newReplacement(added)
	lines := slices.Collect(strings.Lines(diff))
	for i, line := range lines {
		isHeader := strings.HasPrefix(line, "--- ") && i+1 < len(lines) && strings.HasPrefix(lines[i+1], "+++ ")
		if line[0] == '-' && !isHeader {
			lines[i] = "-" + r.hide(line[1:])
		}
	}
	return masking.Of(r.previous...).Hide(strings.Join(lines, ""))
}

// frame is what a line has before its first secret and after its last one.
type frame struct{ prefix, suffix string }

// replacement is the masked new side of a diff.
type replacement struct {
	lines  map[string]bool
	frames []frame
	// previous are the values that removed lines had in the place of a secret. Unchanged lines may
	// have them too.
	previous []string
}

func newReplacement(masked string) *replacement {
	r := &replacement{lines: map[string]bool{}}
	for line := range strings.Lines(masked) {
		line = strings.TrimRight(line, "\r\n")
		prefix, _, hasSecret := strings.Cut(line, Hidden)
		if hasSecret && !r.lines[line] && len(r.frames) < maxFrames {
			r.frames = append(r.frames, frame{prefix, line[strings.LastIndex(line, Hidden)+len(Hidden):]})
		}
		r.lines[line] = true
	}
	return r
}

// hide returns a line of the old side with only as much as the new side shows too.
func (r *replacement) hide(line string) string {
	text := strings.TrimRight(line, "\r\n")
	if r.lines[text] || strings.TrimSpace(text) == "" {
		return line
	}

	var best frame
	for _, f := range r.frames {
		rest, starts := strings.CutPrefix(text, f.prefix)
		if !strings.HasSuffix(rest, f.suffix) {
			f.suffix = ""
		}
		if starts && len(f.prefix)+len(f.suffix) > len(best.prefix)+len(best.suffix) {
			best = f
		}
	}

	previous := text[len(best.prefix) : len(text)-len(best.suffix)]
	if strings.TrimSpace(best.prefix) != "" && len(previous) >= masking.MinLength && !strings.Contains(previous, Hidden) {
		r.previous = append(r.previous, previous)
	}
	return best.prefix + hiddenPrevious + best.suffix + line[len(text):]
}
