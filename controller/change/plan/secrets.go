package plan

import (
	"volant/controller/change/plan/redact"
	"volant/controller/project/lang/playbook"
	"volant/controller/project/lang/template"
	"volant/controller/project/secrecy"
	"volant/internal/py/value"
)

// Secrets returns what finds the secrets among the values that a task reads on a host.
func (c *Collector) Secrets(host string, t *playbook.Task) *redact.Task {
	return c.secrets.Task(host, t.Args)
}

func (c *Collector) masker(it *Item) *redact.Task {
	if it.Secrets == nil {
		it.Secrets = c.Secrets(it.Host, it.Task)
	}
	return it.Secrets
}

// noteExtra takes the extra variables, all of which records hide. With a vault password, they may
// come from an encrypted file.
func (c *Collector) noteExtra(extra *value.Dict) {
	if !c.key.secret {
		c.secrets.NotConfidential(extra)
	}
}

// holdsSecret reports whether a secret could be guessed from a fast digest of a text.
func (c *Collector) holdsSecret(host string, text []byte) bool {
	s := string(text)
	return mayAssignSecret(s) || c.secrets.Holds(host, s)
}

// hide masks the secrets that are known by now in a text that is literal or masked already.
func (c *Collector) hide(text string) string { return c.secrets.Task("", nil).Again(text) }

func (c *Collector) hideTask(t Task) Task {
	t.Name, t.Play = c.hide(c.secrets.Unrendered(t.Name)), c.hide(c.secrets.Unrendered(t.Play))
	return t
}

func (c *Collector) taskName(it *Item) string {
	if it.Shown.Templated {
		return c.secrets.Task(it.Host, nil).Message(c.secrets.Unrendered(it.Shown.Name))
	}
	return it.Shown.Name
}

// playName returns the name of a play, or its source if that reads a secret: no task sees those reads.
func playName(play *playbook.Play) string {
	source := play.Keywords.Text(playbook.Name)
	if redact.ReadsSecret(source) {
		return source
	}
	return play.Values.Name
}

// noDiff reports whether an item has `diff: false`. If it has not started, a template counts as false.
func (it *Item) noDiff(t *Trial) bool {
	written := it.Keywords.Value(playbook.Diff)
	on, literal := playbook.ToBool(written)
	return written != nil && !on && (literal || !t.Started || !it.Shown.Diff)
}

// literalDestinations returns the arguments of a task that say what it acts on and are no templates.
func literalDestinations(t *playbook.Task) *value.Dict {
	shown := value.NewDict(0)
	for name, written := range t.Args.All() {
		v, literal := template.Constant(written)
		if literal && secrecy.Destinations[value.Str(name)] {
			shown.Set(value.Str(name), v)
		}
	}
	return shown
}

// unmarkedPaths returns those of the arguments that a mark leaves visible.
func unmarkedPaths(m *secrecy.Mark, args *value.Dict) *value.Dict {
	shown := value.NewDict(0)
	for name, v := range args.All() {
		if m.Paths.Has(name) {
			shown.Set(name, v)
		}
	}
	return shown
}

// withoutContent hides the arguments that become part of a file, unless they are public keys.
func withoutContent(args *value.Dict) (shown *value.Dict, hidden bool) {
	shown = args.Clone()
	for name := range redact.Contents {
		v := args.Lookup(name)
		text, _ := value.Text(v)
		if v != nil && v != "" && text != UnknownValue && !redact.IsPublicKeys(text) {
			shown.Set(name, redact.Hidden)
			hidden = true
		}
	}
	return shown, hidden
}
