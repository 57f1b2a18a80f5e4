package daemon

import (
	"context"
	"maps"
	"slices"

	"volant/hostagent/home"
	"volant/wire/session"
)

// guardScope makes the connected controllers log in again when logind drops the agent's
// session. Running sub-tasks continue, and the agent of the new login delivers their results.
func (a *Agent) guardScope(ctx context.Context, scope *home.Scope) {
	if err := scope.WaitUntilDropped(ctx); err != nil {
		if ctx.Err() == nil {
			a.log.Warn("A restart of systemd-logind may stop the agent", "err", err)
		}
		return
	}
	a.mu.Lock()
	sessions := slices.Collect(maps.Values(a.sessions))
	a.mu.Unlock()
	for _, s := range sessions {
		s.mu.Lock()
		l := s.link
		s.mu.Unlock()
		if l != nil {
			_ = l.conn.Close(session.CodeLogIn, "systemd-logind dropped the agent's session")
		}
	}
}
