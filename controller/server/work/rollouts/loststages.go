package rollouts

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"volant/controller/report/record"
	"volant/controller/server/cluster"
	"volant/controller/server/model"
	"volant/controller/server/status/runindex"
	"volant/controller/server/storage/store"
	"volant/controller/server/work/core"
	"volant/controller/server/work/pipeline"
)

// The other servers cannot tell a dead server from one that is cut off. The run of the latter goes
// on, and finishes hosts without the database learning of it. Agents fence that run only from the
// moment at which a newer one reaches them, and some hosts have no agent. So a lost slice, step or
// wave that changes hosts is neither resumed nor undone until its own server has confirmed how the
// run ended, or an administrator has evicted that server.

// addEarlyEnd adds to the outcome of a stage whether its record has an end. For a slice, it adds
// whether the run was interrupted, and which hosts it had finished by then.
func addEarlyEnd(ended *pipeline.Ended, q *model.Request, r *record.Report, s model.Stage) {
	ended.RecordEnded = r.End != nil
	if s.Kind != model.StageSlice {
		return
	}
	stopped := r.End == nil || r.State == record.StateInterrupted || r.State == record.StateCancelled
	ended.Interrupted = stopped && q.Interrupts == 0

	// Without this list, the record does not say which hosts had finished.
	if !stopped || r.End == nil || len(r.End.Unfinished) == 0 {
		return
	}
	ended.Completed = completedHosts(r)

	// A slice that has failed without naming a host is repeated on all its hosts.
	if left := model.Without(pipeline.Hosts(s), sortedSet(slices.Concat(ended.Completed, ended.Pending))); len(left) == 0 {
		ended.Outcome, ended.Message = pipeline.Succeeded, ""
	}
}

// completedHosts returns the sorted hosts that had succeeded when a run ended early.
func completedHosts(r *record.Report) (hosts []string) {
	stopped := runindex.StoppedHostsOf(r)
	for _, h := range r.Recaps() {
		if stopped.State(h).Succeeded() {
			hosts = append(hosts, h.Host)
		}
	}
	slices.Sort(hosts)
	return hosts
}

// addLostServer notes the server of a stage whose run may still be changing hosts.
func (ro *Service) addLostServer(ctx context.Context, ended *pipeline.Ended, p *model.Pipeline) error {
	s := p.Stages[ended.Stage]
	isResumed := s.Kind != model.StageOnFailure && !s.OfUndo
	if !isResumed || ended.Outcome != pipeline.Failed || ended.RecordEnded {
		return nil
	}
	id := s.Attempts[len(s.Attempts)-1].Request
	progress, err := ro.DB.RequestProgress(ctx, id)
	if progress == nil || !progress.Orphaned {
		return err
	}
	q, err := ro.DB.Request(ctx, id)
	if q != nil && !q.Options.Check && q.PipelineKind() == "" { // a pipeline has no process
		ended.AwaitsServer = q.Server
	}
	return err
}

func unconfirmedText(p *model.Pipeline, server string) string {
	actions := "Resume is"
	if p.Kind == model.PipelineRollout {
		actions = "Resume and Undo are"
	}
	return fmt.Sprintf("The run may still be changing hosts, or may have finished them. "+
		"%s available once the server %s is back, or an administrator has turned it off and evicted it.", actions, server)
}

// refuseUnconfirmed fails if a stage awaits its server, also within a step.
func (ro *Service) refuseUnconfirmed(ctx context.Context, p *model.Pipeline) error {
	ctx = model.Unrestricted(ctx) // a step that the user may not view holds Resume back too
	for _, s := range p.Stages {
		if id := pipeline.AwaitedServer(s); id != "" {
			servers, err := ro.DB.Servers(ctx)
			if err != nil {
				return fmt.Errorf("looking up the server that pipeline %d awaits: %w", p.ID, err)
			}
			if server := cluster.ByID(servers, id); server.ID != "" && !server.Evicted {
				return model.Conflict("The server of a run was lost. " + unconfirmedText(p, server.Name))
			}
		}

		if s.Kind != model.StageStep || s.State != model.StageFailed || len(s.Attempts) == 0 {
			continue
		}
		step, err := ro.DB.Pipeline(ctx, s.Attempts[len(s.Attempts)-1].Request)
		if err == nil && step != nil {
			err = ro.refuseUnconfirmed(ctx, step)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// formerStages tracks the stages that this server started under an earlier lease. The other servers
// count them as lost until this one has confirmed how they ended.
type formerStages struct {
	lease int64
	// pipelines have such stages. No stage can start under an earlier lease, so the list is read
	// once for each lease.
	pipelines []int64
	// corrected are pipelines whose new outcome an outer pipeline may still lack. If this server
	// stops first, Resume of the outer pipeline finds the outcome.
	corrected []int64
}

// confirmFormerStages stores the true outcomes of the stages that await this server.
func (ro *Service) confirmFormerStages(ctx context.Context) (failures error) {
	if lease := ro.Cluster.Lease(); ro.DB.Shared() && lease != ro.former.lease {
		ids, err := ro.DB.PipelinesUnderEarlierLease(ctx, ro.Cluster.ID, lease)
		if err != nil {
			return fmt.Errorf("finding the stages of an earlier lease: %w", err)
		}
		ro.former.lease, ro.former.pipelines = lease, ids
	}

	remaining := func(ids []int64, confirm func(context.Context, int64) (bool, error)) []int64 {
		return slices.DeleteFunc(ids, func(id int64) bool {
			done, err := confirm(ctx, id)
			failures = errors.Join(failures, core.OfRequest(id, core.Ignore(err, store.ErrRequestChanged)))
			return done && err == nil
		})
	}
	ro.former.pipelines = remaining(ro.former.pipelines, ro.confirmStages)
	corrected := ro.former.corrected
	ro.former.corrected = nil // correctOuter adds to it
	corrected = remaining(corrected, ro.correctOuter)
	ro.former.corrected = append(ro.former.corrected, corrected...)
	return failures
}

// requestAndPipeline returns a nil pipeline if there is none that this release can change.
func (ro *Service) requestAndPipeline(ctx context.Context, id int64) (*model.Request, *model.Pipeline, error) {
	q, err := ro.DB.Request(ctx, id)
	if q == nil || q.Unsupported {
		return nil, nil, err
	}
	p, err := ro.DB.Pipeline(ctx, id)
	return q, p, err
}

// confirmStages is confirmFormerStages for one pipeline. done reports that none of its stages is
// left.
func (ro *Service) confirmStages(ctx context.Context, id int64) (done bool, _ error) {
	parent, p, err := ro.requestAndPipeline(ctx, id)
	if p == nil {
		return true, err
	}

	done = true
	for i, s := range p.Stages {
		awaited := pipeline.AwaitedServer(s) == ro.Cluster.ID
		if !awaited && !pipeline.HasRequest(s) {
			continue
		}
		q, err := ro.DB.Request(ctx, s.Attempts[len(s.Attempts)-1].Request)
		if err != nil {
			return false, err
		}
		if !awaited { // another server may still mark it as lost, so the pipeline stays on the list
			isFormer := q != nil && !q.Delegated && q.Server == ro.Cluster.ID && q.Lease > 0 && q.Lease < ro.former.lease
			done = done && !isFormer
			continue
		}

		var next *model.Pipeline
		if q == nil || ro.isOver(q) {
			if next, err = ro.confirm(ctx, parent, p, i, q); err != nil {
				return false, err
			}
		}
		done = done && next != nil
		p = cmp.Or(next, p)
	}
	return done, nil
}

// correctOuter passes the outcome of a corrected pipeline on to the pipeline of which it is a step.
func (ro *Service) correctOuter(ctx context.Context, id int64) (done bool, _ error) {
	q, err := ro.DB.Request(ctx, id)
	if q == nil || q.Options.Parent == nil || q.State.Open() {
		return true, err
	}
	parent, p, err := ro.requestAndPipeline(ctx, q.Options.Parent.Pipeline)
	if p == nil {
		return true, err
	}

	i := q.Options.Parent.Stage
	s := p.Stages[i]
	if s.Kind != model.StageStep || s.Attempts[len(s.Attempts)-1].Request != id {
		return true, nil
	}
	if s.State != model.StageFailed { // a running step may still store the earlier outcome
		return !pipeline.HasRequest(s), nil
	}
	next, err := ro.confirm(ctx, parent, p, i, q)
	return next != nil, err
}

// confirm replaces the outcome of a stage with that of its request q, and returns the result. It
// returns nil if that is not possible yet.
func (ro *Service) confirm(ctx context.Context, parent *model.Request, p *model.Pipeline, stage int, q *model.Request) (*model.Pipeline, error) {
	if !pipeline.Confirmable(p) {
		return nil, nil
	}
	ended, err := ro.outcomeOf(ctx, parent, p.Stages[stage])
	if ended == nil {
		return nil, err
	}
	ended.Stage = stage
	if ended.Outcome == pipeline.Succeeded { // the request still says that its server was lost
		ended.Message = strings.TrimPrefix(ended.Message, q.Error)
	}
	if ended.KeptUpgrades, err = ro.Requests.Rollbacks().KeptUpgrades(ctx, parent); err != nil {
		return nil, err
	}
	next, err := ro.StoreEvent(ctx, parent, p, pipeline.Confirmed{Ended: *ended})
	if err != nil {
		return nil, err
	}
	ro.former.corrected = append(ro.former.corrected, p.ID)
	return next, nil
}

// linkWithin is how long after the start of a run the queue gives its request a late record.
const linkWithin = 24 * time.Hour

// isOver reports whether the process of a request of this server has ended, and the request has the
// record that the process may have left.
func (ro *Service) isOver(q *model.Request) bool {
	if q.Run != "" {
		return !record.Going(ro.History.Records().Path(q.Run))
	}

	// The order matters: a run that ends between the two calls leaves a record.
	if ro.Executor.HasProcess(q.ID) {
		return false
	}
	return ro.Now().Sub(q.Started) > linkWithin || !ro.Executor.HasRecord(q)
}
