package api

import (
	"context"
	"time"

	"volant/controller/server/status/runindex"
)

// InPeriod selects a span of history.
type InPeriod struct {
	Period string `query:"period" enum:"24h,7d,30d" default:"7d" doc:"How far back the history goes"`
}

// FleetHistory is the number of drifted, failed and unreachable hosts over time.
type FleetHistory struct {
	Interval int              `json:"interval_seconds"`
	Points   List[FleetPoint] `json:"points" doc:"Oldest first; intervals before the first run are omitted"`
}

// FleetPoint counts the hosts that had a status at some time in an interval, each with its most severe status.
type FleetPoint struct {
	Start       time.Time `json:"started_at"`
	Drifted     int       `json:"drifted"`
	Failed      int       `json:"failed"`
	Unreachable int       `json:"unreachable"`
	Run         string    `json:"run_id,omitempty" doc:"The latest run that found the most severe status"`
}

// StatusSpan is a time during which a job had one status on a host.
type StatusSpan struct {
	Job    string     `json:"job"`
	Status HostStatus `json:"status"`
	Start  time.Time  `json:"started_at" doc:"Not earlier than the start of the period"`
	End    time.Time  `json:"ended_at,omitzero" doc:"Absent for the current status"`
	Run    string     `json:"run_id,omitempty" doc:"The run that found the status"`
}

func (v *v2) history() {
	respond(v, op("GET /fleet/history", "get-fleet-history", "Get the number of drifted, failed and unreachable hosts over time"), v.fleetHistory)
	listInOrder(v, op("GET /hosts/{host}/history", "list-host-history", "List the statuses of a host over time, by job"), v.hostHistory)
}

func (v *v2) fleetHistory(ctx context.Context, in *struct {
	InGroup
	InPeriod
},
) (*FleetHistory, error) {
	period, err := runindex.PeriodNamed(in.Period)
	if err != nil {
		return nil, err
	}
	t, err := v.History.Trend(ctx, in.Group, period, time.Now())
	if err != nil {
		return nil, err
	}
	return &FleetHistory{int(t.Step.Seconds()), each(t.Points, func(p runindex.TrendPoint) FleetPoint { return FleetPoint(p) })}, nil
}

func (v *v2) hostHistory(ctx context.Context, in *struct {
	HostInput
	InPeriod
	Paging
},
) ([]StatusSpan, error) {
	period, err := runindex.PeriodNamed(in.Period)
	if err != nil {
		return nil, err
	}
	now := time.Now()
	spans, err := v.History.Timeline(ctx, in.Host, period, now)
	return each(spans, func(s runindex.Span) StatusSpan {
		if s.End.Equal(now) {
			s.End = time.Time{}
		}
		return StatusSpan{s.Job, hostStatuses[s.Status], s.Start, s.End, s.Run}
	}), err
}
