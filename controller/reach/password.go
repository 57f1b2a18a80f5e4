package reach

import "context"

// Password returns the login password, or with become that of the become method. It is "" if there is none.
func (h *Host) Password(ctx context.Context, become bool) (string, error) {
	kind, plugin, option, login := "connection", "ssh", "password", h.set.Login.Password
	if become {
		method, inPython, err := h.becomeMethod(ctx)
		if err != nil || inPython {
			return "", err
		}
		kind, plugin, option, login = "become", method, "become_pass", h.set.Login.BecomePassword
	}
	password, err := h.optionText(ctx, kind, plugin, option, given(login))
	h.secret(password)
	return password, err
}
