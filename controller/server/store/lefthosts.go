package store

import (
	"context"
	"time"
)

// LeftHost is a host that keeps a rejected revision of a job, because a rollback did not select it.
type LeftHost struct {
	Project, Job, Host string
	Rollback           int64
}

// HostsLeftByRollbacks returns the hosts of the holds that rollbacks have added to a job or, if
// project is "", to all jobs. It leaves out those that have departed since.
func (r Reader) HostsLeftByRollbacks(ctx context.Context, project, job string) (left []LeftHost, _ error) {
	holds, err := r.Holds(ctx, project, job)
	if err != nil {
		return nil, err
	}

	for _, h := range holds {
		if !h.ByRollback() {
			continue
		}
		departed, err := r.HostsDepartedBetween(ctx, h.Since, time.Now().AddDate(1, 0, 0))
		if err != nil {
			return nil, err
		}
		for _, host := range h.Hosts {
			if !departed[host] {
				left = append(left, LeftHost{Project: h.Project, Job: h.Job, Host: host, Rollback: h.Request})
			}
		}
	}
	return left, nil
}
