package requests

import (
	"bufio"
	"context"
	"slices"
	"strings"
	"syscall"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/setup/projects"
	"volant/controller/server/work/executor"
	"volant/internal/capped"
	"volant/internal/jobenv"
)

const (
	// everyHost is a playbook that selects all hosts within the limit. A job's own plays do not show
	// the hosts of groups that are made during the run.
	everyHost = "- hosts: all,localhost\n  gather_facts: false\n"
)

// ErrUnapprovedRef says why the hosts of a request with another ref are not listed for its approver.
const ErrUnapprovedRef = model.UserError("Listing them would run code of the requested ref, which is not approved.")

// Listable returns the spec of a request with its variables, if its code may run to list its hosts.
func (rs *Service) Listable(ctx context.Context, q *model.Request) (spec model.RunSpec, _ *projects.Project, err error) {
	if q.State == model.RequestQueued {
		return rs.Admit(ctx, q)
	}
	if q.Options.Ref != "" {
		return spec, nil, ErrUnapprovedRef
	}
	p, j, err := rs.CurrentJob(q)
	if err != nil {
		return spec, nil, err
	}
	if text := rs.Outdated(q); text != "" {
		return spec, nil, model.UserError(text)
	}
	if pinned(q) {
		if p, err = restoredProject(ctx, rs.Projects, q, p); err == nil {
			j, err = p.Job(q.Job)
		}
		if err != nil {
			return spec, nil, err
		}
	}
	spec, err = rs.BuildSpec(q.RunSpec, p, j, q.Content)
	return spec, p, err
}

// ListHosts runs the command of a request with --list-hosts. complete is as in model.Listing.
func (rs *Service) ListHosts(ctx context.Context, q *model.Request, complete bool) ([]string, error) {
	if q.Options.Undo != nil {
		return rs.HostsOfUndo(ctx, q.Options)
	}
	if q.PipelineKind() == model.PipelineSteps {
		return nil, model.Errorf("Each step has the hosts of its own job.")
	}
	spec, p, err := rs.Listable(ctx, q)
	if err != nil {
		return nil, err
	}
	text, err := rs.listOutput(ctx, q, spec, p, complete)
	if err != nil {
		return nil, err
	}
	return executor.ParseHosts(bufio.NewScanner(strings.NewReader(text)))
}

// ListPlays returns the Hosts and Serial of a request for playbooks.
func (rs *Service) ListPlays(ctx context.Context, q *model.Request) (Listed, error) {
	spec, p, err := rs.Listable(ctx, q)
	if err != nil {
		return Listed{}, err
	}
	text, err := rs.listOutput(ctx, q, spec, p, false)
	if err != nil {
		return Listed{}, err
	}
	return parseListed(text)
}

// WithinPlays returns those of o.Hosts that the plays of a job select in today's inventory, and an
// error if there are none. If they cannot be listed, it returns all, and leaves the error to
// Submit or the run.
func WithinPlays(ctx context.Context, rs *Service, project, job string, o model.Options, reason string) ([]string, error) {
	const patience = 15 * time.Second // a client is waiting

	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()

	unlimited := o
	unlimited.Hosts = nil // a limit that matches no host would fail the listing
	var listed []string
	q, err := rs.Draft(ctx, project, job, unlimited, reason)
	if err == nil {
		listed, err = rs.ListHosts(ctx, q, false)
	}
	if err != nil {
		rs.Log.Debug("The hosts of a request cannot be listed", "project", project, "job", job, "error", err)
		return o.Hosts, nil
	}

	within := slices.DeleteFunc(slices.Clone(o.Hosts), func(host string) bool {
		_, found := slices.BinarySearch(listed, host)
		return !found
	})
	if len(within) == 0 {
		return nil, model.Errorf("The plays of this job select none of these hosts: %s. Nothing was requested.", model.HostList(o.Hosts))
	}
	return within, nil
}

// ReachableHosts connects to the hosts of a queued request, and returns those that answer, sorted.
func (rs *Service) ReachableHosts(ctx context.Context, q *model.Request) ([]string, error) {
	spec, p, err := rs.Listable(ctx, q)
	if err != nil {
		return nil, err
	}
	text, err := rs.listOutput(ctx, q, spec, p, false, jobenv.Probe+"=true", "VOLANT_KEEP_JOURNALS=0")
	if err != nil {
		return nil, err
	}
	return executor.ParseHosts(bufio.NewScanner(strings.NewReader(text)))
}

// listOutput returns the output of --list-hosts for the spec of a request. p has its content.
func (rs *Service) listOutput(ctx context.Context, q *model.Request, spec model.RunSpec, p *projects.Project, complete bool, env ...string) (string, error) {
	spec.Options.Verbosity, spec.Definition.RevertOnLockout = 0, 0
	spec.Options.PlanFor, spec.Options.PlanOnly, spec.Options.Plan = 0, false, nil
	cmd, files, err := rs.Executor.Command(ctx, spec, p, rs.Unseal(q))
	if err != nil {
		return "", err
	}
	if complete {
		cmd.Args = slices.Insert(cmd.Args, 2+len(spec.Definition.Playbooks), files.Add(everyHost))
	}
	cmd.Args = slices.Insert(cmd.Args, 2, "--list-hosts")
	cmd.Env = append(cmd.Env, "ANSIBLE_FORCE_COLOR=false", "ANSIBLE_NOCOLOR=true", "ANSIBLE_INVENTORY_ANY_UNPARSED_IS_FAILED=true")
	cmd.Env = append(cmd.Env, jobenv.MarkSerial+"=true")
	cmd.Env = append(cmd.Env, env...)
	out := &capped.Head{Max: executor.MaxListingSize}
	cmd.Stdout, cmd.WaitDelay, cmd.SysProcAttr = out, time.Second, &syscall.SysProcAttr{Setsid: true}
	files.User.Prepare(cmd)
	wait, err := rs.Executor.Start(cmd, files)
	if err != nil {
		return "", err
	}
	ctx, cancel := context.WithTimeout(ctx, executor.ListingTimeout)
	defer cancel()
	stop := context.AfterFunc(ctx, func() { _ = files.User.Signal(-cmd.Process.Pid, syscall.SIGKILL) }) // it may just have ended
	switch err := wait(); {
	case !stop():
		return "", model.Errorf("Listing them took longer than %s.", executor.ListingTimeout)
	case err != nil: // its messages may hold secrets, which only the record of a run masks
		return "", model.Errorf("Listing them failed (%s): the limit matches no host, or the inventory or the playbook has an error. A check run shows the details.", err)
	case out.Buf.Len() == executor.MaxListingSize:
		return "", model.Errorf("There are too many to list.")
	}
	return out.Buf.String(), nil
}
