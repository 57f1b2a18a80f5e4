package requests

import (
	"bufio"
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/work/executor"
	"volant/controller/server/work/queue"
	"volant/controller/server/work/runspec"
)

// Reaches is the part of the service that knows which hosts a request may run on.
type Reaches struct{ *Service }

// Reaches returns that part.
func (rs *Service) Reaches() Reaches { return Reaches{rs} }

// Earlier runs tell whether two jobs share hosts. They say nothing about a job's first run, or about
// another inventory or ref. If a request would wait only for that reason, both requests are listed.

// reach has the hosts that the run of a request can reach, as this server has listed them.
type reach struct {
	hosts []string // sorted
	// partial is set if the run may reach further hosts, or the listing has failed.
	partial bool
	content model.Content
	listed  time.Time
}

// reachAge is how long a listing is good for the start of a run, since an inventory may be dynamic.
// A listing that has failed is repeated after the same time.
const reachAge = time.Minute

// Neighbor adds to another request what is known about the hosts that it shares with q.
func (re Reaches) Neighbor(ctx context.Context, q, other *model.Request) (n queue.Neighbor, err error) {
	n.Request = other
	if other.FullName() == q.FullName() {
		return n, nil
	}
	if knownHosts(q) && knownHosts(other) {
		n.HostsShared, n.HostsKnown, err = re.DB.JobsShareHosts(ctx, q.FullName(), other.FullName())
	}
	if n.HostsKnown || err != nil {
		return n, err
	}
	these, those := re.reachOf(q), re.reachOf(other)
	if these == nil || those == nil {
		return n, nil
	}
	// The users of another project may be unable to see or cancel the run, so a mere possibility does not delay them.
	n.HostsKnown = q.Project != other.Project || !these.partial && !those.partial
	n.HostsShared = queue.ShareHost(these.hosts, those.hosts)
	return n, nil
}

// knownHosts reports whether earlier runs of its job tell which hosts a request may have.
func knownHosts(q *model.Request) bool { return !q.Options.OtherHosts() && q.Options.Converge == nil }

// reachOf returns the reach of a request, or nil if it has no current listing.
func (re Reaches) reachOf(q *model.Request) *reach {
	if len(q.Options.Hosts) > 0 {
		return &reach{hosts: slices.Sorted(slices.Values(q.Options.Hosts))}
	}
	r := re.reaches.Get(q)
	if cmp.Or(q.Started, re.Now()).Sub(r.listed) >= reachAge || (q.State == model.RequestRunning && r.content != q.Content && !r.partial) {
		return nil
	}
	return &r
}

// NeedsReach reports whether ListReach is due for a request.
func (re Reaches) NeedsReach(q *model.Request) bool {
	return re.reachOf(q) == nil && re.Now().Sub(re.reaches.Get(q).listed).Abs() >= reachAge
}

// ForgetOtherReach drops the listing of a queued request unless it is of the content that will run.
func (re Reaches) ForgetOtherReach(q *model.Request, content model.Content) {
	re.reaches.Update(q, func(r *reach) {
		if r.hosts != nil && r.content != content {
			*r = reach{}
		}
	})
}

// ListReach lists the hosts of a queued or running request for Neighbor.
func (re Reaches) ListReach(ctx context.Context, q *model.Request) error {
	listed, err := re.listReach(ctx, q)
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if err != nil {
		listed = reach{partial: true}
		re.Log.Info("The hosts of a request are unknown, so it does not run beside other jobs of its project", "request", q.ID, "error", err)
	}
	listed.listed = re.Now()
	re.reaches.Update(q, func(r *reach) { *r = listed })
	return nil
}

func (re Reaches) listReach(ctx context.Context, q *model.Request) (r reach, err error) {
	if q.Options.Undo != nil {
		hosts, err := re.HostsOfUndo(ctx, q.Options)
		return reach{hosts: slices.Sorted(slices.Values(hosts)), content: q.Content}, err
	}
	q.Options.Held = nil // a hold may end before the start
	spec, p, err := re.Admit(ctx, q)
	if err != nil {
		return r, err
	}
	limited := spec.Options.Limited() || runspec.Launched(spec).Limit != "" // then no play gets beyond the limit
	text, err := re.listOutput(ctx, q, spec, p, limited)
	if err != nil {
		return r, err
	}
	r = reach{content: spec.Content, partial: !limited && strings.Contains(text, "hosts (0):")} // such a play may get hosts from add_host
	r.hosts, err = executor.ParseHosts(bufio.NewScanner(strings.NewReader(text)))
	return r, err
}

// Prune drops what this server remembers of all requests but the open ones.
func (rs *Service) Prune(open []*model.Request) {
	rs.plans.Prune(open, nil)
	rs.reaches.Prune(open, nil)
}
