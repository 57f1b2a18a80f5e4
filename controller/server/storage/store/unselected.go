package store

import (
	"context"
	"time"
)

// UnselectedHost keeps a rejected revision of a job, because a rollback did not select it.
type UnselectedHost struct {
	Project, Job, Host string
	Rollback           int64
}

// UnselectedHosts returns the hosts of the holds that rollbacks have added to a job or, if
// project is "", to all jobs. It leaves out those that have departed since.
func (r Reader) UnselectedHosts(ctx context.Context, project, job string) (left []UnselectedHost, _ error) {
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
				left = append(left, UnselectedHost{Project: h.Project, Job: h.Job, Host: host, Rollback: h.Request})
			}
		}
	}
	return left, nil
}
