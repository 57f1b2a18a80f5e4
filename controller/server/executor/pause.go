package executor

import (
	"context"

	"volant/controller/server/auth"
	"volant/controller/server/model"
	"volant/controller/server/store"
)

// SetPause holds all runs that have not started, or resumes them, for the user of ctx.
func (e *Executor) SetPause(ctx context.Context, hold bool, reason string) error {
	user := auth.From(ctx)
	if user == nil || !user.Role.May(model.Administrator) {
		return userError("This requires the role administrator.")
	}
	reason, err := cleanReason(reason)
	if err != nil {
		return err
	}
	action, pause := "runs go on", (*model.Pause)(nil)
	if hold {
		if reason == "" {
			return userError("Enter a reason for the pause. Other users will see it.")
		}
		action, pause = "runs paused", &model.Pause{Who: user.Name, Reason: reason, Since: e.Now()}
	}
	if err := e.DB.Update(ctx, func(tx *store.Tx) error { return tx.SetPause(ctx, pause) }); err != nil {
		return err
	}
	e.changed()
	e.Access.Log(ctx, action, "", reason)
	return nil
}
