package record

import (
	"slices"
	"strings"

	"volant/controller/change/plan/redact"
	"volant/controller/project/lang/playbook"
	"volant/controller/report/events"
	"volant/internal/py"
	"volant/internal/py/value"
)

// suppliesContent reports whether an action gives all the content of the files in its diff.
func suppliesContent(action string) bool { return playbook.Is(action, "copy", "template", "git") }

// DiffText returns the part of an action's diff that records and plans may keep. It is not masked.
//
// Unless the action supplies the whole content, that is only the lines that change. The others may
// have a password that the run does not know, such as one that a later task replaces.
func DiffText(action string, d *value.Dict) string {
	if suppliesContent(action) {
		return events.DiffText(d)
	}

	d = d.Clone()
	if prepared, ok := d.Str("prepared"); ok {
		d.Set("prepared", withoutContext(prepared))
	}
	if !comparesTexts(d) {
		return events.DiffText(d)
	}

	// To append a line, a module ends the last one, which would then count as changed.
	before, _ := d.Str("before")
	after, _ := d.Str("after")
	if before, after = withFinalNewline(before), withFinalNewline(after); before != after {
		d.Set("before", before)
		d.Set("after", after)
	}
	return (&events.Format{DiffContext: 0}).DiffText(d)
}

// comparesTexts reports whether a side of a diff is a text, and not a dictionary of attributes.
func comparesTexts(d *value.Dict) bool {
	_, before := d.Str("before")
	_, after := d.Str("after")
	return before || after
}

func withFinalNewline(text string) string {
	if text == "" || strings.HasSuffix(text, "\n") {
		return text
	}
	return text + "\n"
}

// withoutContext removes the unchanged lines from the hunks of a unified diff.
func withoutContext(diff string) string {
	var out strings.Builder
	inHunks := false // apt indents its lists of packages
	for _, line := range py.SplitLines(diff, true) {
		inHunks = inHunks || strings.HasPrefix(line, "@@ -")
		if !inHunks || line[0] != ' ' {
			out.WriteString(line)
		}
	}
	return out.String()
}

// MaskDiff masks text, the unified form of d, as a plan does. A removed line may have a password
// that the run does not know.
func MaskDiff(secrets *redact.Task, text string, d *value.Dict) string {
	before, _ := d.Str("before")
	after, _ := d.Str("after")
	return secrets.Diff(text, before, after)
}

// shortenDiffs replaces the diffs of a result by their masked DiffText. An action that supplies the
// whole content keeps the two sides, unless cutting them would lose the changes near the end, or
// they have a secret by its position.
func (s *Secrets) shortenDiffs(shown *value.Dict, action string) {
	needsText := func(d *value.Dict) bool {
		prepared, _ := d.Str("prepared")
		if hasHunks := strings.Contains(prepared, "@@ -"); hasHunks || !suppliesContent(action) {
			return hasHunks || comparesTexts(d)
		}
		before, _ := d.Str("before")
		after, _ := d.Str("after")
		return max(len(before), len(after)) > maxText || s.hasSecretByPosition(before) || s.hasSecretByPosition(after)
	}
	diffs := diffsOf(shown)
	if !slices.ContainsFunc(diffs, needsText) {
		return
	}

	out := value.ListOf()
	for _, d := range diffs {
		if needsText(d) {
			d = s.withMaskedSides(d)
			d = value.DictOf("prepared", MaskDiff(redact.Unplanned(nil), DiffText(action, d), d))
		}
		out.Items = append(out.Items, d)
	}
	shown.Set("diff", out)
}

// hasSecretByPosition reports whether a file has a secret besides those that the run knows.
func (s *Secrets) hasSecretByPosition(content string) bool {
	content = s.Masker.Hide(content)
	return redact.Unplanned(nil).Content(content) != content
}

// withShortDiffs returns a dictionary that may be the registered result of an earlier task, as
// debug prints it or a loop has it for an item. Its action is unknown, so it keeps no context.
func (s *Secrets) withShortDiffs(d *value.Dict) *value.Dict {
	if !d.Has("diff") || !d.Has("changed") {
		return d
	}
	d = d.Clone()
	s.hideReplacedInDiffs(d)
	s.shortenDiffs(d, "")
	return d
}

// withMaskedSides returns a copy of a diff. A secret in wrapped base64 would not be recognized
// between the signs of a unified diff.
func (s *Secrets) withMaskedSides(d *value.Dict) *value.Dict {
	d = d.Clone()
	for _, side := range []string{"before", "after", "prepared"} {
		if text, ok := d.Str(side); ok {
			d.Set(side, s.Masker.Hide(text))
		}
	}
	return d
}
