package reach

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"volant/controller/project/lang/playbook"
	"volant/internal/py/value"
	"volant/wire"
)

// Becoming reports whether `become` is on: modules run as another user than the one who
// logs in.
func (h *Host) Becoming(ctx context.Context) (bool, error) {
	v, err := h.Value(ctx, "ansible_become")
	if v == nil || err != nil {
		return h.keywords.Become, err
	}
	b, err := playbook.Coerce(playbook.Become, v, value.Pos{})
	if err != nil {
		return false, playbook.KeywordError(playbook.Become, value.Pos{}, err)
	}
	yes, _ := b.(bool)
	return yes, nil
}

// BecomeUser is the user that modules run as if Becoming.
func (h *Host) BecomeUser(ctx context.Context) (string, error) {
	method, inPython, err := h.becomeMethod(ctx)
	if err != nil {
		return "", err
	}
	if !inPython {
		return h.optionText(ctx, "become", method, "become_user", given(h.keywords.BecomeUser))
	}
	if plugin, err := h.Connection(ctx); err != nil || h.Agentless(ctx, plugin) { // ansible-core's executor asks the plugin
		return h.keywords.BecomeUser, err
	}
	b, err := h.pluginBecome(ctx, method)
	if b == nil {
		return "", err
	}
	return b.User, nil
}

// BecomeMethod is the short name of a built-in become method, or that of a plugin as it was written.
func (h *Host) BecomeMethod(ctx context.Context) (string, error) {
	method, _, err := h.becomeMethod(ctx)
	return method, err
}

func (h *Host) becomeMethod(ctx context.Context) (method string, inPython bool, err error) {
	name, err := h.Text(ctx, "ansible_become_method")
	if err != nil {
		return "", false, err
	}
	name = cmp.Or(name, h.keywords.BecomeMethod, "sudo")
	if h.set.inPython(name) {
		return name, true, nil
	}
	short := builtin(name)
	if known := h.set.Becomes; known != nil && !slices.Contains(known, short) {
		return "", false, unknownMethod(name)
	}
	return short, false, nil
}

func unknownMethod(name string) error {
	return fmt.Errorf("Invalid become method specified, could not find matching plugin: '%s'. "+ //nolint:staticcheck // ansible-core's text
		"Use `ansible-doc -t become -l` to list available plugins.", name)
}

// alreadyUser reports whether becoming user is left out because that user logs in.
func (h *Host) alreadyUser(user, login string) bool {
	return user != "" && user == login && (h.set.Config == nil || !h.set.Config.Bool("BECOME_ALLOW_SAME_USER"))
}

// become decides as which user modules run, and how the agent becomes that user. It
// returns nil for the login user. login is that user's name, "" if it is not known.
// within is how long becoming the user may take, 0 for the agent's default.
func (h *Host) become(ctx context.Context, login string, within time.Duration) (*wire.Become, error) {
	if on, err := h.Becoming(ctx); !on || err != nil {
		return nil, err
	}
	method, inPython, err := h.becomeMethod(ctx)
	if err != nil {
		return nil, err
	}
	if h.keywords.BecomeChosen && h.Local(ctx) {
		return nil, refused("become_exe or become_flags")
	}
	if inPython {
		b, err := h.pluginBecome(ctx, method)
		if b == nil || h.alreadyUser(b.User, login) {
			return nil, err
		}
		b.Timeout = int64(within / time.Second)
		return b, nil
	}
	o := becomeOptions{Host: h, ctx: ctx, method: method}
	b := &wire.Become{Method: method, Timeout: int64(within / time.Second)}
	b.User = o.text("become_user", given(h.keywords.BecomeUser))
	if h.alreadyUser(b.User, login) {
		return nil, o.err
	}
	b.Password = firstLine(o.text("become_pass", given(h.set.Login.BecomePassword)))
	h.secret(b.Password)
	b.Exe = o.text("become_exe", orNothing(h.keywords.BecomeExe))
	flags := o.text("become_flags", orNothing(h.keywords.BecomeFlags))
	b.Flags = &flags
	switch method {
	case "sudo":
		b.Chdir = o.text("sudo_chdir", nil)
	case "su", "doas", "ksu":
		b.Prompts = o.list("prompt_l10n")
	case "pbrun", "pfexec":
		b.Wrap = o.bool("wrap_exe")
	case "sudosu":
		b.Wrap = o.bool("alt_method")
	}
	return b, o.err
}

// becomeOptions reads the options of one become plugin. It keeps the first error.
type becomeOptions struct {
	*Host
	ctx    context.Context //nolint:containedctx // lives as long as one call
	method string
	firstError
}

func (o *becomeOptions) text(name string, given any) string {
	s, err := o.optionText(o.ctx, "become", o.method, name, given)
	o.keep(err)
	return s
}

func (o *becomeOptions) bool(name string) bool {
	b, err := o.optionBool(o.ctx, "become", o.method, name)
	o.keep(err)
	return b
}

func (o *becomeOptions) list(name string) []string {
	l, err := o.optionList(o.ctx, "become", o.method, name)
	o.keep(err)
	return l
}
