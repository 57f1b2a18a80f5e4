package api

import (
	"context"
	"slices"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/status/updates"
	"volant/controller/server/work/requests"
)

// PackageUpdate is a version of a package that some hosts lack.
type PackageUpdate struct {
	Package         string    `json:"package"`
	Version         string    `json:"version"`
	Security        bool      `json:"security" doc:"It is a security update on at least one host"`
	SecurityUnknown bool      `json:"security_unknown,omitempty" doc:"It may be a security update, since the host cannot tell"`
	Hosts           int       `json:"host_count"`
	FirstSeenAt     time.Time `json:"first_seen_at" doc:"A newer version keeps the time of the one that it supersedes"`
}

// PackageUpdates is a page of updates, with the counts of the hosts.
type PackageUpdates struct {
	Page[PackageUpdate]
	Hosts  int            `json:"host_count" doc:"The hosts of the jobs that collect updates"`
	Counts map[string]int `json:"host_counts" doc:"By status. A host may have several"`
	Idle   List[string]   `json:"jobs_without_hosts" doc:"Jobs that collect updates, but have not run on any host"`
}

// UpdateHost is what is known about the updates of a host.
type UpdateHost struct {
	Host     string       `json:"host"`
	Jobs     List[string] `json:"jobs" doc:"The jobs that collect its updates, as PROJECT/JOB"`
	Statuses List[string] `json:"statuses" doc:"security, updates, reboot, services, unknown or up_to_date"`
	Updates  *int         `json:"update_count" doc:"Null if it is unknown"`
	Security *int         `json:"security_update_count" doc:"Null if it is unknown"`
	Reboot   List[string] `json:"reboot_reasons"`
	Services List[string] `json:"outdated_services"`
	Unknown  List[string] `json:"unknown_reasons" doc:"Why answers are unknown"`
	Run      string       `json:"run,omitempty" doc:"The run that last asked the host"`
	AskedAt  time.Time    `json:"asked_at,omitzero"`

	OldestSecurityAt time.Time           `json:"oldest_security_update_at,omitzero"`
	Pending          List[PendingUpdate] `json:"updates,omitempty" doc:"All of them for a single host; in a list, that of the selected package"`
}

// PendingUpdate is an update that a host lacks.
type PendingUpdate struct {
	Package         string    `json:"package"`
	Installed       string    `json:"installed"`
	Version         string    `json:"version"`
	Security        bool      `json:"security"`
	SecurityUnknown bool      `json:"security_unknown,omitempty" doc:"It may be a security update, since the host cannot tell"`
	Blocked         string    `json:"blocked,omitempty" doc:"Why an ordinary upgrade leaves it out: held, pinned, phased or kept back"`
	FirstSeenAt     time.Time `json:"first_seen_at"`
}

// UpdateLaunch is the input of launch-update. It needs a package or a status.
type UpdateLaunch struct {
	Answered
	Package string `json:"package,omitempty" minLength:"1" maxLength:"500" doc:"The hosts that lack an update of this package"`
	Version string `json:"version,omitempty" minLength:"1" maxLength:"500" doc:"The version of that update"`
	Status  string `json:"status,omitempty" enum:"security,updates,reboot,services" doc:"The hosts with this status"`
}

// UpdatesOfJob is the query parameter that selects the hosts of one job.
type UpdatesOfJob struct {
	Job string `query:"job" maxLength:"500" doc:"Only the hosts of PROJECT/JOB"`
}

// UpdatesQuery is the input of list-updates.
type UpdatesQuery struct {
	Paging
	UpdatesOfJob
	Package  string `query:"package" maxLength:"500" doc:"Only the updates of this package"`
	Security bool   `query:"security" doc:"Only security updates"`
}

// UpdateHostsQuery is the input of list-update-hosts.
type UpdateHostsQuery struct {
	Paging
	UpdatesOfJob
	Status  string `query:"status" enum:"security,updates,reboot,services,unknown,up_to_date"`
	Package string `query:"package" maxLength:"500" doc:"Only the hosts that lack an update of this package"`
	Version string `query:"version" maxLength:"500" doc:"The version of that update"`
}

func pendingUpdateOf(p updates.Pending) PendingUpdate {
	return PendingUpdate{p.Package, p.Installed, p.Version, p.Security, p.SecurityUnknown, p.Note, p.Since()}
}

func updateHostOf(h *updates.Host) UpdateHost {
	out := UpdateHost{
		Host: h.Name, Jobs: h.Jobs(), Statuses: each(h.Statuses(), func(s updates.Status) string { return string(s) }),
		Reboot: h.Answers.Reboot.Details, Services: h.Answers.Services.Details, Unknown: h.Reasons(),
		Run: h.Run, AskedAt: h.Asked, OldestSecurityAt: h.OldestSecurity,
	}
	if h.Answers.Updates.Known {
		out.Updates = new(h.Count())
	}
	if h.KnowsSecurity() {
		out.Security = new(h.Security)
	}
	return out
}

// updateHostKey is unique, since a job has one host of a name.
func updateHostKey(h *updates.Host) string { return h.Name + "\x00" + h.Job }

func (v *v2) packageUpdates() {
	service := func() *updates.Service { return v.Services.Updates }
	respond(v, op("GET /updates", "list-updates", "List the pending updates of hosts, by package and version"), func(ctx context.Context, in *UpdatesQuery) (PackageUpdates, error) {
		return listUpdates(ctx, service(), in)
	})
	respond(v, op("GET /updates/hosts", "list-update-hosts", "List hosts with their updates, reboots and outdated services"), func(ctx context.Context, in *UpdateHostsQuery) (Page[UpdateHost], error) {
		return listUpdateHosts(ctx, service(), in)
	})
	respond(v, op("GET /hosts/{host}/updates", "list-host-updates", "List the updates of a host, once for each machine with its name"), func(ctx context.Context, in *HostPage) (Page[UpdateHost], error) {
		hosts, err := service().Hosts(ctx, in.Host)
		if err == nil && len(hosts) == 0 {
			_, err = v.host(ctx, in.Host)
		}
		if err != nil {
			return Page[UpdateHost]{}, err
		}
		page, err := pageByKey(in.Paging, hosts, updateHostKey)
		return convertPage(page, func(h *updates.Host) UpdateHost {
			out := updateHostOf(h)
			out.Pending = each(h.Sorted(), pendingUpdateOf)
			return out
		}), err
	})
	submit(v, "POST /jobs/{project}/{job}/updates/launch", "launch-update", "Request a run of a job on its hosts that need an update", func(ctx context.Context, in *JobBody[UpdateLaunch]) (*model.Request, error) {
		if _, err := v.job(ctx, in.JobInput); err != nil {
			return nil, err
		}
		b, o := in.Body, in.Body.options()
		selection := updates.Selection{Status: updates.Status(b.Status), Package: b.Package, Version: b.Version}
		hosts, err := service().HostsInNeed(ctx, in.Project, in.Job, selection)
		if err != nil {
			return nil, err
		}
		if others := model.Without(o.Hosts, slices.Sorted(slices.Values(hosts))); len(others) > 0 {
			return nil, model.Errorf("These hosts are not known to need that: %s.", model.HostList(others))
		}
		if len(o.Hosts) == 0 {
			o.Hosts = hosts
		}
		if o.Hosts, err = requests.WithinPlays(ctx, v.Services.Requests, in.Project, in.Job, o, b.Reason); err != nil {
			return nil, err
		}
		return v.Services.Requests.Submit(ctx, in.Project, in.Job, o, b.Reason)
	})
}

func listUpdates(ctx context.Context, service *updates.Service, in *UpdatesQuery) (out PackageUpdates, _ error) {
	fleet, hosts, err := service.Select(ctx, updates.Selection{Job: in.Job})
	if err != nil {
		return out, err
	}

	out = PackageUpdates{Hosts: len(hosts), Counts: map[string]int{}, Idle: fleet.Idle}
	for status, n := range updates.Summarize(hosts).ByStatus {
		out.Counts[string(status)] = n
	}
	var list []PackageUpdate
	for _, u := range updates.Group(hosts) {
		if (u.Security || !in.Security) && !differs(in.Package, u.Package) {
			list = append(list, PackageUpdate{u.Package, u.Version, u.Security, u.SecurityUnknown, u.Hosts, u.Since})
		}
	}
	out.Page, err = pageByKey(in.Paging, list, func(u PackageUpdate) string { return u.Package + "\x00" + u.Version })
	return out, err
}

func listUpdateHosts(ctx context.Context, service *updates.Service, in *UpdateHostsQuery) (Page[UpdateHost], error) {
	selection := updates.Selection{Job: in.Job, Status: updates.Status(in.Status), Package: in.Package, Version: in.Version}
	_, hosts, err := service.Select(ctx, selection)
	if err != nil {
		return Page[UpdateHost]{}, err
	}

	page, err := pageByKey(in.Paging, hosts, updateHostKey)
	return convertPage(page, func(h *updates.Host) UpdateHost {
		out := updateHostOf(h)
		if p := selection.UpdateOf(h); p != nil {
			out.Pending = []PendingUpdate{pendingUpdateOf(*p)}
		}
		return out
	}), err
}
