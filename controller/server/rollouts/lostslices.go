package rollouts

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"volant/controller/record"
	"volant/controller/server/cluster"
	"volant/controller/server/core"
	"volant/controller/server/model"
	"volant/controller/server/pipeline"
	"volant/controller/server/runindex"
	"volant/controller/server/store"
)

// The other servers cannot tell a dead server from one that is cut off. The run of the latter goes
// on, and finishes hosts without the database learning of it. Agents fence that run only from the
// moment at which a newer one reaches them, and some hosts have no agent. So a lost slice that
// changes hosts is not resumed until its own server has confirmed how the run ended, or an
// administrator has evicted that server.

// addEarlyEnd adds to the outcome of a slice whether its run was interrupted, and which hosts it
// had finished by then.
func addEarlyEnd(ended *pipeline.Ended, q *model.Request, r *record.Report, s model.Stage) {
	if s.Kind != model.StageSlice {
		return
	}
	ended.RecordEnded = r.End != nil
	stopped := r.End == nil || r.State == record.StateInterrupted || r.State == record.StateCancelled
	ended.Interrupted = stopped && q.Interrupts == 0

	// Without this list, the record does not say which hosts had finished.
	if !stopped || r.End == nil || len(r.End.Unfinished) == 0 {
		return
	}
	states := runindex.StoppedHostsOf(r)
	var completed []string
	for _, h := range r.Recaps() {
		if states.State(h).Succeeded() {
			completed = append(completed, h.Host)
		}
	}
	slices.Sort(completed)
	ended.Completed = completed
	if len(model.Without(pipeline.Hosts(s), slices.Sorted(slices.Values(slices.Concat(completed, ended.Pending))))) == 0 {
		ended.Outcome, ended.Message = pipeline.Succeeded, "" // an empty list of failed hosts would repeat all
	}
}

// addLostServer notes the server of a slice whose run may still be changing hosts.
func (ro *Service) addLostServer(ctx context.Context, ended *pipeline.Ended, p *model.Pipeline) error {
	if p.Kind != model.PipelineSlices || p.Check || ended.Outcome != pipeline.Failed || ended.RecordEnded {
		return nil
	}
	attempts := p.Stages[ended.Stage].Attempts
	id := attempts[len(attempts)-1].Request
	progress, err := ro.DB.RequestProgress(ctx, id)
	if progress == nil || !progress.Orphaned {
		return err
	}
	q, err := ro.DB.Request(ctx, id)
	if q == nil {
		return err
	}
	servers, err := ro.DB.Servers(ctx)
	if err != nil {
		return err
	}
	ended.AwaitsServer = q.Server
	// The message outlasts an eviction, so refuseUnconfirmed says what Resume waits for.
	name := cmp.Or(cluster.ByID(servers, q.Server).Name, q.Server)
	ended.Message = strings.TrimSpace(fmt.Sprintf("%s The server %s has not confirmed how the run ended.", ended.Message, name))
	return nil
}

func unconfirmedText(server string) string {
	return fmt.Sprintf("The run may still be changing hosts, or may have finished them. "+
		"Resume is available once the server %s is back, or an administrator has turned it off and evicted it.", server)
}

// refuseUnconfirmed fails if Resume would repeat a slice that awaits its server, also within a
// step.
func (ro *Service) refuseUnconfirmed(ctx context.Context, p *model.Pipeline) error {
	ctx = model.Unrestricted(ctx) // a step that the user may not view holds Resume back too
	for _, s := range p.Stages {
		if id := pipeline.AwaitedServer(s); id != "" {
			servers, err := ro.DB.Servers(ctx)
			if err != nil {
				return err
			}
			if server := cluster.ByID(servers, id); server.ID != "" && !server.Evicted {
				return model.Conflict("The server of a slice was lost. " + unconfirmedText(server.Name))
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

// formerSlices are the pipelines that may await this server, for slices that it started under an
// earlier lease. No slice joins those, so they are read once for each lease.
type formerSlices struct {
	lease     int64
	pipelines []int64
}

// confirmFormerSlices stores the true outcomes of the slices that await this server.
func (ro *Service) confirmFormerSlices(ctx context.Context) (failures error) {
	if lease := ro.Cluster.Lease(); ro.DB.Shared() && lease != ro.former.lease {
		ids, err := ro.DB.SlicedUnderEarlierLease(ctx, ro.Cluster.ID, lease)
		if err != nil {
			return fmt.Errorf("finding the slices of an earlier lease: %w", err)
		}
		ro.former = formerSlices{lease, ids}
	}

	ro.former.pipelines = slices.DeleteFunc(ro.former.pipelines, func(id int64) bool {
		done, err := ro.confirmSlices(ctx, id)
		failures = errors.Join(failures, core.OfRequest(id, core.Ignore(err, store.ErrRequestChanged)))
		return done && err == nil
	})
	return failures
}

// confirmSlices is confirmFormerSlices for one pipeline. done reports that none of its slices is
// left.
func (ro *Service) confirmSlices(ctx context.Context, id int64) (done bool, _ error) {
	parent, parentErr := ro.DB.Request(ctx, id)
	p, err := ro.DB.Pipeline(ctx, id)
	if err := errors.Join(parentErr, err); err != nil || parent == nil || p == nil {
		return true, err
	}
	if p.State == model.PipelineCanceled || parent.Unsupported {
		return true, nil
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
		if !awaited { // its loss may have yet to be stored
			isFormer := q != nil && q.Server == ro.Cluster.ID && q.Lease > 0 && q.Lease < ro.former.lease
			done = done && !isFormer
			continue
		}

		var ended *pipeline.Ended
		if q == nil || ro.isOver(q) {
			if ended, err = ro.outcomeOf(ctx, parent, s); err != nil {
				return false, err
			}
		}
		if ended == nil {
			done = false
			continue
		}
		ended.Stage = i
		if ended.Outcome == pipeline.Succeeded {
			ended.Message = "" // that of the request says that its server was lost
		}
		if ended.KeptUpgrades, err = ro.Requests.Rollbacks().KeptUpgrades(ctx, parent); err != nil {
			return false, err
		}
		if p, err = ro.StoreEvent(ctx, parent, p, pipeline.Confirmed{Ended: *ended}); err != nil {
			return false, err
		}
	}
	return done, nil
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
