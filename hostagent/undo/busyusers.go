package undo

import (
	"context"
	"fmt"
	"slices"

	"volant/hostagent/undo/decide"
	"volant/hostagent/undo/system"
	"volant/wire"
)

// addBusyUsers finds the new users who have a process that the undo does not end. Their removal
// would fail only after that of their homes.
func (s *services) addBusyUsers(ctx context.Context, begun []serviceAction) {
	p := s.plan
	for i := range p.host.Items {
		it := &p.host.Items[i]
		if it.Kind != wire.ChangeUser || !removesAccount(it) || it.Packaged || p.decided.Items[i].Verb != decide.Restore {
			continue
		}
		chain := p.sim.chains[subject{it.Kind, it.Name}]
		user := chain[len(chain)-1].After
		if !system.IdentityOf(user).HasProcess() {
			continue
		}

		actions, _ := s.actions(ctx)
		actions = append(actions, begun...)
		ends := func(service string) bool {
			return slices.ContainsFunc(actions, func(a serviceAction) bool {
				mayHaveIt := a.Name == service || (service == "" && system.IsScript(a.Name))
				return mayHaveIt && a.Verb != verbReport
			})
		}
		if pid := system.LastingProcess(ctx, it.Name, user, ends); pid != 0 {
			it.Add(staying(dependency(fmt.Sprintf("process %d runs as this user", pid))))
		}
	}
}
