package requests

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"volant/controller/server/cluster"
	"volant/controller/server/model"
	"volant/controller/server/setup/projects"
	"volant/controller/server/status/converge"
	"volant/controller/server/storage/store"
	"volant/controller/server/work/queue"
)

// Decide says what a queued request waits for, in the fields Wait and Unknown.
func (rs *Service) Decide(ctx context.Context, q *model.Request, pause *model.Pause, running []*model.Request) (d queue.Decision, err error) {
	c := rs.Conditions(q)
	c.Pause = pause
	if d = queue.Admit(q, c); d.Wait != "" { // before the queries that overlap needs
		return d, nil
	}
	if d.Wait, err = rs.serverWait(ctx, q); d.Wait != "" || err != nil {
		return d, err
	}
	p, _, err := rs.CurrentJob(q)
	if errors.As(err, new(projects.NotReadyError)) {
		return queue.Decision{Wait: err.Error()}, nil
	}
	if err != nil {
		return d, nil //nolint:nilerr // the start refuses it
	}
	if c.Running, err = rs.neighbors(ctx, q, running); err == nil && (queue.Concurrent(q, c) || q.Options.Converge != nil) && queue.Admit(q, c).Wait == "" {
		c.Ahead, err = rs.ahead(ctx, q, pause)
	}
	if d = queue.Admit(q, c); d.Wait != "" || err != nil {
		return d, err
	}
	if p, err = rs.RequestedProject(q, p); err == nil && q.Options.Ref != "" {
		if p, err = rs.Projects.PrepareRef(p, q); p == nil && err == nil {
			d.Wait = "The ref " + q.Options.Ref + " is being checked out, and its requirements are being installed."
		}
	} else if err == nil && !rs.Projects.Ready(p, q.Requested) {
		d.Wait = "The project's requirements (roles, collections and Python packages) are being installed."
	}
	return d, nil
}

// serverWait says why this server cannot start a queued request whichever hosts it has, or "".
func (rs *Service) serverWait(ctx context.Context, q *model.Request) (string, error) {
	if wait, err := PipelineWait(ctx, rs.DB.Reader, q); wait != "" || err != nil {
		return wait, err
	}
	if wait, err := restoreWait(ctx, rs.DB.Reader, q); wait != "" || err != nil {
		return wait, err
	}
	if wait, err := restoredGroupsWait(ctx, rs.DB.Reader, q, rs.Now()); wait != "" || err != nil {
		return wait, err
	}
	if wait, err := rs.remediationWait(ctx, q); wait != "" || err != nil {
		return wait, err
	}
	if wait, err := convergenceWait(ctx, rs.DB.Reader, q, rs.Now()); wait != "" || err != nil {
		return wait, err
	}
	if q.Unsupported {
		return unsupported, nil
	}
	isSlice := q.Options.Parent != nil && q.Options.Parent.Kind == model.StageSlice
	if isSlice && rs.AgentsMoving != nil && rs.AgentsMoving(q.Options.Hosts) { // they would be unreachable
		return "Agents of its hosts have lost their server, and are connecting to another.", nil
	}
	if behind, err := rs.Projects.Behind(ctx, q.Project); behind || err != nil {
		return "This server is fetching the commit that the other servers use for the project.", err
	}
	return "", nil
}

// Waits says what a pending request waits for. It is "" if the request is about to start.
func (rs *Service) Waits(ctx context.Context, q *model.Request) (string, error) {
	if q.State.Pending() && q.NeedsPlan() && (q.Options.PlanRequest != 0 || q.State == model.RequestAwaitingApproval) {
		return rs.planWait(ctx, q)
	}
	if q.State == model.RequestAwaitingApproval {
		approvers, err := rs.approvers(ctx, q)
		return cmp.Or(rs.Unrunnable(ctx, q), approvers), err
	}
	if q.State != model.RequestQueued {
		return "", nil
	}
	may := model.PermissionsFrom(ctx)
	ctx = model.WithPermissions(ctx, nil) // hidden runs hold it back too
	pause, err := rs.DB.Pause(ctx)
	if err != nil {
		return "", err
	}
	running, err := rs.DB.RunningRequests(ctx)
	if err != nil {
		return "", err
	}
	if d, err := rs.Decide(ctx, q, pause, running); d.Wait != "" || err != nil {
		return withoutHiddenJob(d.Wait, running, may), err
	}
	return rs.noServer(ctx, q, running)
}

// ahead returns the earlier queued requests that wait only for other runs.
func (rs *Service) ahead(ctx context.Context, q *model.Request, pause *model.Pause) ([]queue.Neighbor, error) {
	open, err := rs.DB.OpenRequests(ctx)
	if err != nil {
		return nil, err
	}
	return rs.neighbors(ctx, q, slices.DeleteFunc(open, func(other *model.Request) bool {
		if other.ID >= q.ID || other.State != model.RequestQueued || other.Unsupported || queue.Yields(other) {
			return true
		}
		if wait, _ := restoreWait(ctx, rs.DB.Reader, other); wait != "" { // after an error, it keeps its turn
			return true
		}
		c := rs.Conditions(other)
		c.Pause = pause
		return c.Rules == nil || queue.Admit(other, c).Wait != ""
	}))
}

// neighbors is Neighbor for each of some requests.
func (rs *Service) neighbors(ctx context.Context, q *model.Request, others []*model.Request) (out []queue.Neighbor, err error) {
	out = make([]queue.Neighbor, len(others))
	for i, other := range others {
		if out[i], err = rs.Reaches().Neighbor(ctx, q, other); err != nil {
			return nil, err
		}
	}
	return out, nil
}

// PipelineWait says why the pipeline of a queued request does not let it start, or "".
func PipelineWait(ctx context.Context, r store.Reader, q *model.Request) (string, error) {
	if q.Options.Parent == nil {
		return "", nil
	}
	if state, err := r.PipelineState(ctx, q.Options.Parent.Pipeline); state != model.PipelinePaused {
		return "", err
	}
	return "Its pipeline is paused.", nil
}

// Full reports whether this server has no slot for a request. The checks of hints take none from
// other requests, and leave the last one free unless it is the only one.
func (rs *Service) Full(q *model.Request, running []*model.Request) bool {
	free := rs.Settings.Current().RunsAtOnce
	if queue.Yields(q) {
		free = max(1, free-1)
	}
	for _, r := range running {
		if rs.Cluster.Is(r.Server) && !r.Delegated && (queue.Yields(q) || !queue.Yields(r)) {
			free--
		}
	}
	return free <= 0
}

// ForOthers reports whether a request would fail here, while another server may be able to run it.
func (rs *Service) ForOthers(q *model.Request, servers []model.Server) bool {
	others := slices.DeleteFunc(slices.Clone(servers), func(s model.Server) bool { return !s.Up() || rs.Cluster.Is(s.ID) })
	if len(others) == 0 {
		return false
	}
	if !rs.Projects.Runnable()[q.Project] {
		return slices.ContainsFunc(others, func(s model.Server) bool { return !rs.Cluster.LacksProject(s.ID, q.Project) })
	}
	if q.Sealed != "" && rs.Unseal(q) == nil || rs.Executor.LacksIdentity(q.RunSpec) {
		return slices.ContainsFunc(others, func(s model.Server) bool { return s.KeyID != rs.Sealer.ID() })
	}
	p, _, err := rs.CurrentJob(q)
	origin := cluster.ByID(others, q.Server)
	if !origin.Up() || err != nil {
		return origin.Up()
	}
	_, err = rs.RequestedProject(q, p)
	return !origin.Draining && err != nil // the server that received the request has its commit
}

// noServer says why no server takes a request; "" if one does.
func (rs *Service) noServer(ctx context.Context, q *model.Request, running []*model.Request) (string, error) {
	servers, err := rs.DB.Servers(ctx)
	servers = slices.DeleteFunc(servers, func(s model.Server) bool { return !s.Up() })
	switch {
	case err != nil:
		return "", err
	case len(servers) > 0 && !slices.ContainsFunc(servers, func(s model.Server) bool { return !s.Draining }):
		return "All servers are drained. Run volant serve undrain to let one start runs again.", nil
	case len(servers) > 1 && !slices.ContainsFunc(servers, func(s model.Server) bool { return !s.Draining && !rs.Cluster.LacksProject(s.ID, q.Project) }):
		return "Every server that has this project is drained or down.", nil
	case len(servers) <= 1 && rs.Full(q, running):
		return "The server has reached max_concurrent_runs.", nil
	case len(servers) > 1 && !slices.ContainsFunc(servers, model.Server.TakesRuns):
		return "All servers have reached max_concurrent_runs.", nil
	}
	return "", nil
}

// planWait says what a request that needs its plan waits for.
func (rs *Service) planWait(ctx context.Context, q *model.Request) (string, error) {
	check, err := rs.DB.Request(ctx, q.Options.PlanRequest)
	if check == nil {
		return queue.Planning, err
	}
	wait, err := rs.Waits(ctx, check)
	if wait == "" {
		return queue.Planning, err
	}
	return fmt.Sprintf("Its plan, request %d, is waiting. %s", check.ID, wait), err
}

// IsRepair reports whether a request changes hosts to repair their drift.
func IsRepair(q *model.Request) bool { return q.Options.Remediation != nil && !q.Options.Check }

// remediationWait keeps a repair or a convergence run from starting before the job's other runs are
// indexed, because they may have applied a newer commit.
func (rs *Service) remediationWait(ctx context.Context, q *model.Request) (string, error) {
	if !IsRepair(q) && q.Options.Converge == nil {
		return "", nil
	}
	open, err := rs.DB.OpenRequestsOfJob(ctx, q.Project, q.Job)
	if slices.ContainsFunc(open, func(r *model.Request) bool {
		beside := q.Options.Converge != nil && (r.Delegated || r.Options.Converge != nil)
		return r.State == model.RequestRunning && !r.Options.Check && !beside
	}) {
		return "Another run of this job is in progress.", err
	}
	return "", err
}

// maxConvergenceWait keeps a job whose inputs change all the time from delaying its plans for good.
const maxConvergenceWait = time.Minute

// convergenceWait keeps a plan from starting just before convergence changes its hosts, as when its
// commit has ended a hold. The plan would not be applied to those hosts.
func convergenceWait(ctx context.Context, r store.Reader, q *model.Request, now time.Time) (string, error) {
	isUrgent := q.Options.Force || q.Options.Rollback != nil || now.Sub(q.Requested) >= maxConvergenceWait
	if q.Options.PlanFor == 0 || !q.Converges() || isUrgent {
		return "", nil
	}

	rows, rowsErr := r.Convergences(ctx, q.Project, q.Job, "")
	holds, err := r.Holds(ctx, q.Project, q.Job)
	if err := errors.Join(rowsErr, err); err != nil {
		return "", err
	}
	held := model.HoldsByHost(holds)
	if slices.ContainsFunc(rows, func(c model.Convergence) bool { return converge.ChangesSoon(c, held[c.Host] != nil) }) {
		return "Convergence is about to change hosts of this job.", nil
	}
	return "", nil
}

// withoutHiddenJob removes the name of a running job that p may not view from the reason for a wait.
func withoutHiddenJob(wait string, running []*model.Request, p *model.Permissions) string {
	for _, q := range running {
		if !p.May(model.RightView, q.Project, q.Job) && strings.HasPrefix(wait, q.FullName()+" ") {
			return "Another job is running, possibly on the same hosts."
		}
	}
	return wait
}
