package events

import "volant/controller/project/usererr"

// Suggest shows a suggestion on standard error, once for each misspelled name. mistake is a line to
// show before it, or "" if a message has named the mistake.
func (d *Display) Suggest(mistake string, s usererr.Suggestion) {
	if !d.Suggests || s.Meant == "" || !d.first(s.Unknown+"\x00"+s.Meant) {
		return
	}
	if mistake != "" {
		d.print(mistake, "warn", true, levelWarning)
	}
	d.print(s.Line(), "warn", true, levelWarning)
}

// Suggestions is the callback that shows the suggestions for failed tasks, beside a callback that
// does not show errors through the Display.
type Suggestions struct{ Display *Display }

// Event implements Callback.
func (c Suggestions) Event(e Event) {
	switch e := e.(type) {
	case Result:
		c.Display.Suggest("", usererr.SuggestionOf(e.Err))
	case Item:
		c.Display.Suggest("", usererr.SuggestionOf(e.Err))
	}
}
