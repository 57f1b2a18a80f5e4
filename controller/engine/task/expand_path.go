package task

import (
	"os/user"

	"volant/actions"
	"volant/internal/py"
)

var _ actions.PathExpander = (*controllerSide)(nil)

// ExpandPath implements actions.PathExpander.
func (c *controllerSide) ExpandPath(path string) string {
	if loader := c.runner.opt.Loader; loader != nil && loader.Getenv != nil {
		path = py.ExpandVars(path, loader.Getenv)
	}
	return py.ExpandUser(path, func(name string) (string, bool) {
		if name == "" {
			return c.runner.opt.Home, c.runner.opt.Home != ""
		}
		account, err := user.Lookup(name)
		if err != nil {
			return "", false
		}
		return account.HomeDir, true
	})
}
