package fleet

import (
	"context"

	"volant/bootstrap"
	"volant/internal/throttle"
)

// The SSH logins of a run wait in one queue, Fleet.ssh, in the order of their arrival. A login
// holds its place until it has failed or has done its work, such as starting the agent. It
// steps aside while the host does not answer its TCP connection; see throttle.StepAside.

// reservedLogins is the number of further places for logins without which a host reverts a change:
// those of an upgrade on trial and of a lockout guard. The host's timer would expire behind a
// thousand ordinary logins, and those may themselves be waiting for the trial. The number exceeds
// the 224 that the guards of a run use at once.
const reservedLogins = 256

// takePlace waits for a place in the run's queue of logins. The wait counts neither toward the
// timeouts of ctx nor toward those of the tasks that wait for the link. The login runs under the
// returned context.
func (d *dialer) takePlace(ctx context.Context) (_ context.Context, release func(), err error) {
	if d.trial.Load() != nil {
		return waitInLine(ctx, d.f.reserved, &d.queued)
	}
	return waitInLine(ctx, d.f.ssh, &d.queued)
}

// acquireLogin is takePlace for a further login to a host that has just answered.
func (d *dialer) acquireLogin(ctx context.Context) (release func(), err error) {
	_, release, err = d.takePlace(ctx)
	return release, err
}

func waitInLine(ctx context.Context, places *throttle.Places, q *throttle.Queue) (_ context.Context, release func(), err error) {
	defer q.Enter(ctx)()
	return places.Take(ctx)
}

// login logs in over SSH. The caller has a place from takePlace.
func (d *dialer) login(ctx context.Context) (bootstrap.Session, error) {
	return d.f.cfg.Dial(ctx, d.loginOptions(ctx))
}
