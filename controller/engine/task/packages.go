package task

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strings"

	"volant/actions"
	"volant/controller/change/plan"
	"volant/controller/change/versions"
	"volant/controller/link/fleet"
	"volant/controller/report/events"
	"volant/controller/report/record"
	"volant/internal/py/value"
	"volant/internal/transaction"
)

// packageTask is a call of apt, dnf or dnf5 in a run that previews or fixes versions.
type packageTask struct {
	host    *managedHost
	shared  *Packages
	request *fleet.Request
	args    transaction.Arguments
	job     bool
	agent   *packageAgent
	lists   string // transaction.Request.Lists
}

// asPackageTask returns nil if a sub-task runs as in any playbook.
func asPackageTask(h *managedHost, req *fleet.Request, job bool) *packageTask {
	opt, t := &h.runner.opt, &req.Task
	if opt.Packages == nil || h.foreign {
		return nil
	}
	if isCore := t.Native || (t.Python != nil && strings.HasPrefix(t.Python.FQN, "ansible.modules.")); !isCore {
		return nil
	}
	module, args := actions.Short(t.Module), transaction.Arguments{Dict: t.Args.Dict}
	switch {
	case module != "apt" && module != "dnf" && module != "dnf5", args.LeavesHost():
	case t.Check != opt.Check, h.planned != nil && !h.planned.MayChange(): // the task has check_mode
	case args.OnlyRefreshes() && (module == "apt" || !t.Check): // only dnf refreshes in check mode
	default:
		p := &packageTask{host: h, shared: opt.Packages, request: req, args: args, job: job, lists: opt.Packages.id}
		if !t.Check { // any task may have changed the sources
			p.lists = rand.Text()
		}
		return p
	}
	return nil
}

func (p *packageTask) run(ctx context.Context) (actions.Result, error) {
	h := p.host
	var planned plan.PlannedPackages
	if hold := h.runner.opt.Hold; hold != nil && !p.args.OnlyRefreshes() {
		planned = hold.Packages(h.planned)
	}
	if err := p.findAgent(ctx); err != nil {
		return nil, err
	}

	outlastsStore := p.job && h.keywords.poll == 0
	switch {
	case p.forbidsUpgrades() && outlastsStore:
		return p.skipUpgrade("those of a task with poll: 0 are unknown"), nil
	case p.request.Task.Check:
		return p.check(ctx, planned)
	case outlastsStore:
		h.warn(events.Warning{Msg: "The versions of the packages are not fixed, because the task has poll: 0."})
		return p.sendPlain(ctx)
	case !planned.Fixed:
		return p.resolveAndInstall(ctx)
	case len(planned.Changes) == 0 && !p.args.DependsOnLists(): // the hold refuses any change
		return p.sendPlain(ctx)
	}
	res, _, err := p.send(ctx, &transaction.Request{Step: transaction.Install, Changes: planned.Changes, Checksums: planned.Checksums, Follows: planned.Follows})
	return res, err
}

// findAgent asks the agent for its platform, once for each host and user.
func (p *packageTask) findAgent(ctx context.Context) error {
	h, shared := p.host, p.shared
	key := h.targetName() + "\x00" + h.keywords.becomeUser()
	shared.mu.Lock()
	p.agent = shared.agents[key]
	shared.mu.Unlock()
	if p.agent != nil {
		return nil
	}

	res, err := h.send(ctx, storesRequest(value.NewDict(0)))
	if err != nil {
		return err
	}
	target, err := h.resolveTarget(ctx)
	if err != nil {
		return err
	}
	platform, _ := res.Str("platform")
	shared.mu.Lock()
	defer shared.mu.Unlock()
	if shared.agents[key] == nil {
		shared.agents[key] = &packageAgent{host: h.targetName(), target: *target, platform: fmt.Sprintf("%.100s", record.Cell(platform))}
	}
	p.agent = shared.agents[key]
	return nil
}

// sendPlain sends the sub-task as in any playbook.
func (p *packageTask) sendPlain(ctx context.Context) (actions.Result, error) {
	if p.job {
		p.host.asTaskJob(ctx, p.request)
	}
	return p.host.answer(ctx, p.request)
}

// send sends the sub-task with a request. The answer is nil if the result has none.
func (p *packageTask) send(ctx context.Context, r *transaction.Request) (actions.Result, *transaction.Answer, error) {
	h := p.host
	r.Store, r.Keep, r.Lists = p.shared.store(p.agent.host), p.shared.inRollout(), p.lists
	req := *p.request
	req.Task.Options.Dict = req.Task.Options.Clone()
	req.Task.Options.Set(transaction.Key, transaction.Encode(r))
	if p.job && r.Step == transaction.Install {
		h.asTaskJob(ctx, &req)
	}

	res, err := h.answer(ctx, &req)
	text, _ := res.Str(transaction.Key)
	var answer *transaction.Answer
	if text != "" {
		res.Delete(transaction.Key)
		if answer, err = transaction.DecodeAnswer(text); err != nil {
			err = fmt.Errorf("the host reported invalid packages: %w", err)
		}
	}
	if answer != nil && answer.Skipped != "" {
		h.warn(events.Warning{Msg: "Updates may be missing, because dnf has skipped unavailable repositories: " + record.Cell(answer.Skipped) + "."})
	}
	reached := !errors.As(err, new(*actions.Unreachable))
	p.shared.mu.Lock()
	defer p.shared.mu.Unlock()
	p.agent.hasStore = p.agent.hasStore || (reached && (answer == nil || !answer.Converged))
	return res, answer, err
}

// check previews the task for a plan. Before an apply it downloads the planned packages, and
// simulates the task with those.
func (p *packageTask) check(ctx context.Context, planned plan.PlannedPackages) (actions.Result, error) {
	h := p.host
	r := &transaction.Request{Step: transaction.Preview, Fresh: h.runner.Collector().ListsRefreshed(h.planned)}
	if planned.Fixed && (len(planned.Changes) > 0 || p.args.DependsOnLists()) {
		r.Step, r.Changes, r.Checksums = transaction.Install, planned.Changes, planned.Checksums
		r.ReportKept = p.shared.Versions != nil && !p.shared.Versions.Has(p.key())
	}
	if r.Step == transaction.Preview && p.forbidsUpgrades() {
		r.Prefer = p.shareable(p.shared.Versions.Get(p.key()))
	}
	release, err := p.shared.admitDownload(ctx, r)
	if err != nil {
		return nil, err
	}
	defer release()

	res, answer, err := p.send(ctx, r)
	if err != nil || answer == nil || p.args.OnlyRefreshes() {
		return res, err
	}
	if len(r.Changes) > 0 {
		problem := h.runner.Collector().Hide(answer.Unavailable)
		p.shared.noteDownload(h.Host, problem)
		p.noteOmissions(answer)
		if problem != "" {
			h.runner.opt.Hold.Unfit(h.Host, problem)
		}
	}
	if answer.Unavailable != "" {
		return res, nil
	}
	if untested := p.forbiddenUpgrades(answer.Changes, r.Prefer); len(untested) > 0 && r.Step == transaction.Preview {
		if p.reduceToMissing(answer.Changes) {
			return p.check(ctx, planned)
		}
		res, answer.Changes = p.skipUpgrade(transaction.List(untested)), nil
		res.Delete("skipped") // apply runs the task with no package available
	}
	p.noteUpgrades(answer.Changes)
	h.try.Packages = &plan.PackageTrial{Resolved: true, Changes: answer.Changes, Checksums: answer.Checksums, SkippedRepository: answer.Skipped != ""}
	if len(answer.Changes) > 0 && !slices.ContainsFunc(answer.Changes, p.args.NamesVersion) {
		h.try.Packages.Platform = p.agent.platform
	}
	if r.Step == transaction.Install && p.shared.Versions != nil {
		p.shared.Versions.Add(p.key(), p.shareable(slices.Concat(planned.Changes, answer.Kept)))
	}
	return res, nil
}

// noteOmissions tells the hold why the task may omit planned changes. A rollout accepts those that
// are already made, unless the task's handlers would then not run.
func (p *packageTask) noteOmissions(answer *transaction.Answer) {
	h := p.host
	skipsHandlers := len(answer.Changes) == 0 && len(h.keywords.notify) > 0
	var made []transaction.Change
	if p.shared.inRollout() && !skipsHandlers {
		made = answer.Made
	}
	h.runner.opt.Hold.NotePackages(h.planned, made, answer.Held)
}

func (p *packageTask) key() versions.Key {
	return versions.Key{Task: p.shared.project.Identify(p.host.play, p.host.Task).ID, Platform: p.agent.platform}
}

// shareable leaves out the packages whose version the task names, since that may differ by host.
func (p *packageTask) shareable(changes []transaction.Change) []transaction.Change {
	return slices.DeleteFunc(slices.Clone(changes), p.args.NamesVersion)
}

// resolveAndInstall runs a task whose versions the plan does not have.
func (p *packageTask) resolveAndInstall(ctx context.Context) (actions.Result, error) {
	resolved, answer, err := p.resolve(ctx)
	switch {
	case err != nil || answer == nil || answer.Unavailable != "":
		return resolved, err
	case answer.Converged:
		return p.sendPlain(ctx)
	}

	if len(answer.Behind) > 0 {
		p.host.warn(events.Warning{Msg: "The host keeps older versions than the other hosts, which got " + transaction.List(answer.Behind) + "."})
	}
	if h := p.shared.Handover; h != nil && h.Lost && len(answer.Changes) > 0 {
		p.host.warn(events.Warning{Msg: "The host may get other versions than the release installed, because the records of the release are gone."})
	}
	res, _, err := p.send(ctx, &transaction.Request{Step: transaction.Install, Changes: answer.Changes, Refreshed: true})
	transaction.CopyRefresh(res, resolved)
	return res, err
}

// resolve finds the changes of the task, with the versions that other hosts have got.
func (p *packageTask) resolve(ctx context.Context) (actions.Result, *transaction.Answer, error) {
	set, key := p.shared.Versions, p.key()
	if set == nil {
		return p.send(ctx, &transaction.Request{Step: transaction.Resolve})
	}

	for {
		prefer := p.shareable(set.Get(key))
		res, answer, err := p.send(ctx, &transaction.Request{Step: transaction.Resolve, Prefer: prefer, ReportKept: len(prefer) == 0})
		if err != nil || answer == nil {
			return res, answer, err
		}
		if untested := p.forbiddenUpgrades(answer.Changes, prefer); len(untested) > 0 {
			if p.reduceToMissing(answer.Changes) {
				continue
			}
			return p.skipUpgrade(transaction.List(untested)), nil, nil
		}
		conflicts := set.Fix(key, p.shareable(answer.Changes), p.shareable(answer.Kept))
		switch {
		case conflicts == nil:
			return res, answer, nil
		case len(transaction.Conflicts(answer.Changes, prefer)) == 0: // another host has just fixed them
			continue
		case p.shared.Handover.Lenient:
			p.host.warn(events.Warning{Msg: "This new host gets other versions, because it cannot get those of the release: " + transaction.List(conflicts) + "."})
			return res, answer, nil
		case p.shared.Handover.NewHosts:
			return nil, nil, actions.Fail("No package was changed, because this new host cannot get the versions of the release: %s. "+
				"Run the job to release the current ones. To let new hosts take untested versions, first remove converge.exact_packages.", transaction.List(conflicts))
		}
		return nil, nil, actions.Fail("No package was changed, because the host cannot get the versions that the other hosts have: %s.", transaction.List(conflicts))
	}
}
