package callbacks

import (
	"slices"
	"strings"
)

// checkRemoved returns the error for the first configured callback that its collection has removed.
// Built-in callbacks and those of the project keep working under such a name.
func (p *Loader) checkRemoved(stdout string, opt *PlaybookRun) error {
	for _, name := range append([]string{stdout}, p.Config.Strings("CALLBACKS_ENABLED")...) {
		name = strings.TrimSpace(name)
		if short := ShortName(name); slices.Contains(ForStdout, short) || slices.Contains(Notifiers, short) || p.ownCallback(name, opt) {
			continue
		}
		if err := p.tombstone(name); err != nil {
			return err
		}
	}
	return nil
}

// tombstone returns the error that routing has for a removed callback, or nil.
func (p *Loader) tombstone(name string) error {
	h := p.Python()
	if h == nil {
		return nil
	}
	_, err := h.Follow("callback", name)
	return err
}
