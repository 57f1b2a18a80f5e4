package rollouts

import (
	"context"
	"slices"
	"time"

	"volant/controller/change/plan"
	"volant/controller/server/model"
	"volant/controller/server/work/executor"
	"volant/controller/server/work/pipeline"
	"volant/internal/wait"
)

// departureGrace is how long a dynamic inventory may still have a machine that has disappeared.
const departureGrace = 15 * time.Second

// presence tells at one time which hosts of a rollout have departed.
type presence struct {
	executor.Departures
	requested time.Time       // when the rollout was; earlier announcements are about other machines
	listed    map[string]bool // the hosts of the inventory; nil if listing them has failed
	dynamic   bool            // the listing may lag behind the machines
}

// presenceSource returns a presence that can be asked about the given hosts of a rollout.
type presenceSource func(ctx context.Context, q *model.Request, among []string) (*presence, error)

// presenceOf is presenceAmong the hosts of all waves.
func (ro *Service) presenceOf(ctx context.Context, q *model.Request, p *model.Pipeline) (*presence, error) {
	var hosts []string
	for _, s := range p.Stages {
		if s.Kind == model.StageWave {
			hosts = append(hosts, s.Hosts...)
		}
	}
	return ro.presenceAmong(ctx, q, hosts)
}

// announcedPresence reads the departures that the database knows of.
func (ro *Service) announcedPresence(ctx context.Context, q *model.Request, _ []string) (*presence, error) {
	departures, err := ro.Executor.Departures(ctx, q.RunSpec)
	return &presence{Departures: departures, requested: q.Requested}, err
}

// presenceAmong is announcedPresence with a listing of the inventory.
func (ro *Service) presenceAmong(ctx context.Context, q *model.Request, among []string) (*presence, error) {
	probe := probeOf(q) // an undo by another user outlasts the rights of the requester and the approver
	probe.Requester = model.Trigger(model.ByConverge)
	probe.Options.Parent.Automatic = true
	approveAs(probe, "")

	pr := &presence{requested: q.Requested}
	hosts, static, err := ro.Inventory(ctx, probe)
	if err != nil {
		ro.Log.Warn("Listing the inventory of a rollout failed, so hosts that have left it count as present", "pipeline", q.ID, "error", err)
	} else {
		pr.dynamic = !static
		pr.listed = map[string]bool{}
		for _, host := range slices.Concat(hosts, ro.neverListed(ctx, q, among)) {
			pr.listed[host] = true
		}
	}
	pr.Departures, err = ro.Executor.Departures(ctx, q.RunSpec)
	return pr, err
}

// neverListed returns the hosts that cannot leave the inventory of a rollout: the implicit
// localhost, and those that its playbook adds.
func (ro *Service) neverListed(ctx context.Context, q *model.Request, among []string) []string {
	hosts := []string{"localhost", "127.0.0.1"}
	if q.Options.Plan == nil {
		return hosts
	}
	_, run, err := ro.History.Summary(ctx, q.Options.Plan.Run)
	if err != nil || run.Hosts == nil {
		return hosts
	}
	planned := slices.Sorted(slices.Values(run.Hosts.Hosts))
	return append(hosts, model.Without(among, planned)...)
}

// departedDuringPlan returns the sorted hosts that the plan of a rollout has lost, and that have
// departed. If the plan has reached no host, it is no basis for a release, and none is returned.
func departedDuringPlan(ctx context.Context, q *model.Request, report *plan.Report, presenceOf presenceSource) ([]string, error) {
	var lost []string
	for _, f := range report.Failures {
		if f.Unreachable {
			lost = append(lost, f.Hosts...)
		}
	}
	lost = sortedSet(lost)
	if len(lost) == 0 || !model.HasManagedHost(model.Without(report.Hosts, lost)) {
		return nil, nil
	}

	pr, err := presenceOf(ctx, q, lost)
	if err != nil {
		return nil, err
	}

	unexplained := slices.ContainsFunc(lost, func(host string) bool { return !pr.gone(host) })
	if unexplained && pr.dynamic {
		if !wait.Sleep(ctx, departureGrace) {
			return nil, ctx.Err()
		}
		if pr, err = presenceOf(ctx, q, lost); err != nil {
			return nil, err
		}
	}
	return slices.DeleteFunc(lost, func(host string) bool { return !pr.gone(host) }), nil
}

// gone reports whether no machine has the name of a host now.
func (pr *presence) gone(host string) bool {
	unlisted := pr.listed != nil && !pr.listed[host]
	return unlisted || pr.Left[host].After(pr.requested)
}

// departed reports whether the machine that had the name of a host at a time has departed.
func (pr *presence) departed(host string, at time.Time) bool {
	return pr.gone(host) || pr.Replaced[host].After(at)
}

// departuresOf returns the departures that concern a stage: for a wave those of all waves that have
// started, and otherwise its own.
func (ro *Service) departuresOf(ctx context.Context, pr *presence, p *model.Pipeline, stage int) (pipeline.Departures, error) {
	d := pipeline.Departures{}
	for i, s := range p.Stages {
		earlierWave := s.Kind == model.StageWave && p.Stages[stage].Kind == model.StageWave && len(s.Attempts) > 0
		if i != stage && !earlierWave {
			continue
		}

		var changed map[string]time.Time
		if slices.ContainsFunc(s.Hosts, func(host string) bool { return pr.Replaced[host].After(pr.requested) }) {
			var err error
			if changed, err = ro.changeTimes(ctx, p, s); err != nil {
				return nil, err
			}
		}
		var hosts []string
		for _, host := range s.Hosts {
			at, known := changed[host]
			if pr.gone(host) || (known && pr.departed(host, at)) {
				hosts = append(hosts, host)
			}
		}
		if pr.listed == nil { // nothing says that these are back
			hosts = append(hosts, s.Departed...)
		}
		slices.Sort(hosts)
		d[i] = slices.Compact(hosts)
	}
	return d, nil
}

// changeTimes returns when the last run that a stage is about has started on each host.
func (ro *Service) changeTimes(ctx context.Context, p *model.Pipeline, s model.Stage) (map[string]time.Time, error) {
	var ids []int64
	waves := []model.Stage{s}
	if s.Kind == model.StageUndo {
		ids = append(ids, s.Undoes)
	} else if s.Kind == model.StageRollback && p.RollingBack() {
		waves = p.Stages
	}
	for _, wave := range waves {
		for _, a := range wave.Attempts {
			if wave.Kind == model.StageWave && !a.NotRun {
				ids = append(ids, a.Request)
			}
		}
	}

	times := map[string]time.Time{}
	for _, id := range ids {
		q, err := ro.DB.Request(ctx, id)
		if err != nil {
			return nil, err
		}
		if q == nil || q.Started.IsZero() {
			continue
		}
		for _, host := range q.Options.Hosts {
			times[host] = q.Started
		}
	}
	return times, nil
}

// findDepartures is departuresOf with a new listing, which it returns too.
func (ro *Service) findDepartures(ctx context.Context, q *model.Request, p *model.Pipeline, stage int) (pipeline.Departures, *presence, error) {
	pr, err := ro.presenceOf(ctx, q, p)
	if err != nil {
		return nil, nil, err
	}
	d, err := ro.departuresOf(ctx, pr, p, stage)
	return d, pr, err
}

// departuresFromSlice returns the unfinished hosts of a slice that have left the inventory.
func (ro *Service) departuresFromSlice(ctx context.Context, q *model.Request, p *model.Pipeline, stage int) (pipeline.Departures, error) {
	hosts := pipeline.Hosts(p.Stages[stage])
	pr, err := ro.presenceAmong(ctx, q, hosts)
	if err != nil {
		return nil, err
	}
	gone := slices.DeleteFunc(hosts, func(host string) bool { return !pr.gone(host) })
	return pipeline.Departures{stage: sortedSet(gone)}, nil
}

// findLateDepartures is findDepartures after hosts were lost that the listing earlier still had.
func (ro *Service) findLateDepartures(ctx context.Context, q *model.Request, p *model.Pipeline, stage int, earlier *presence) (pipeline.Departures, error) {
	if earlier.dynamic && !wait.Sleep(ctx, departureGrace) {
		return nil, ctx.Err()
	}
	d, _, err := ro.findDepartures(ctx, q, p, stage)
	return d, err
}

// mayHaveDeparted returns the failed hosts of a rollout's stage that a departure would excuse.
func mayHaveDeparted(p *model.Pipeline, ended *pipeline.Ended) []string {
	if p.Kind != model.PipelineRollout {
		return nil
	}
	return model.Without(ended.Failed, ended.TaskFailed)
}

// endWithDepartures stores the end of a stage that has lost hosts, with those that have departed.
func (ro *Service) endWithDepartures(ctx context.Context, q *model.Request, p *model.Pipeline, ended pipeline.Ended) (*model.Pipeline, error) {
	d, pr, err := ro.findDepartures(ctx, q, p, ended.Stage)
	if err != nil {
		return nil, err
	}

	unexplained := len(model.Without(mayHaveDeparted(p, &ended), d[ended.Stage])) > 0
	mayFailRollout := p.Stages[ended.Stage].Kind == model.StageWave && p.Canceling == ""
	if unexplained && mayFailRollout && pr.dynamic {
		if d, err = ro.findLateDepartures(ctx, q, p, ended.Stage, pr); err != nil {
			return nil, err
		}
	}
	ended.Departed = d
	return ro.StoreEvent(ctx, q, p, ended)
}
