package agentmain

import (
	"context"
	"errors"

	"volant/hostagent/callhome"
	"volant/hostagent/home"
	"volant/wire/session"
)

type redialCmd struct {
	homeFlag
}

// Run implements the command, with which an outbound agent confirms its access.
func (c *redialCmd) Run() error {
	h := home.Home(c.Home)
	key, err := home.ExistingKey(h, home.MachineHash())
	if err != nil {
		return err
	}
	if key == nil {
		return errors.New("the agent's key is missing, or the machine ID has changed")
	}

	identity, err := session.NewIdentity(key)
	if err != nil {
		return err
	}
	caller := callhome.Caller{Home: h, Identity: identity}
	return caller.Redial(context.Background())
}
