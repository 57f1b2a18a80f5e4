package queue

import (
	"fmt"
	"slices"
	"time"

	"volant/controller/server/model"
)

// Conditions is everything outside a request that its admission depends on.
type Conditions struct {
	Now time.Time
	// Rules are the job's current rules, or nil if the job does not exist.
	Rules *model.Rules
	// Content is the project's current content.
	Content model.Content
	Policy  model.Policy
	// Requester and Approver have their current roles. They are nil for users without access.
	Requester, Approver *model.User
	Pause               *model.Pause
	Running             []Neighbor
	// Ahead are the earlier requests that wait only for other runs. Only concurrent jobs and convergence runs need them.
	Ahead []Neighbor
}

// Neighbor is another request that is running or queued.
type Neighbor struct {
	*model.Request
	// HostsKnown reports that the hosts of both requests are known, and HostsShared that they have one in common.
	HostsKnown, HostsShared bool
}

// Decision is the result of Admit. The request may start if all fields are empty.
type Decision struct {
	Refusal string // why it must not run
	// NeedsApproval is set for a request that is new or awaits approval.
	NeedsApproval bool
	Wait          string // why it cannot start yet
	// Unknown is the request that it waits for because the hosts of one of them are unknown.
	Unknown *model.Request
}

// Planning is the wait of a request whose plan is not ready.
const Planning = "Its plan is being made."

// Admit decides whether a request may run. It is called when the request is made, with an empty
// State, and again before it starts. The rules in its spec and the current rules must both allow it.
func Admit(q *model.Request, c Conditions) Decision {
	rules := c.rulesOf(q)
	changes := !q.Options.Check
	automatic := q.Options.Parent != nil && q.Options.Parent.Automatic // the admitted rollout includes its undo
	converges := q.Options.Converge != nil                             // the approval of its release covers it
	anyTime := automatic || q.Options.Force || converges && q.Options.Converge.New
	closed := changes && !anyTime && slices.ContainsFunc(rules, func(r model.Rules) bool { return !r.InWindow(c.Now) })
	groups := ApproverGroups(q, c)
	// Check mode does not restrain code that nobody has reviewed.
	unreviewed := q.Options.Ref != "" && slices.ContainsFunc(rules, func(r model.Rules) bool { return r.Approve != "" || len(r.Windows) > 0 || r.CheckOnly })
	// Nor does it restrain an ad hoc command, which can read any file with slurp.
	approvable := changes || unreviewed || q.Options.Command != nil
	d := Decision{Refusal: c.refuseRequester(q, rules), NeedsApproval: approvable && len(groups) > 0 && q.Approver == "" && !automatic && !converges}

	switch {
	case d.Refusal != "":
	case c.Rules == nil:
		d.Refusal = fmt.Sprintf("There is no job %s.", q.FullName())
	case q.Interrupts > 0:
		d.Refusal = "The run was canceled before it started."
	case q.Options.Parent != nil && q.Options.Undo == nil && q.Content.Directory != c.Content.Directory:
		d.Refusal = "The project has changed since the pipeline started. Restore it and resume the pipeline, or request the job again."
	case converges && q.Content.Directory != c.Content.Directory:
		d.Refusal = "The project's directory has changed since the revision was released."
	case changes && slices.ContainsFunc(rules, func(r model.Rules) bool { return r.CheckOnly }):
		d.Refusal = "The job has been restricted to check mode since this run was requested."
	case !changes && c.Rules.StrictCheck && !q.Rules.StrictCheck && !Follows(q):
		d.Refusal = "strict_check has been enabled for the job since this run was requested. Request it again."
	case unreviewed && len(groups) == 0:
		d.Refusal = "Another ref of a job with windows or check: true requires approval, but the job has no approve key."
	case q.Approver != "":
		d.Refusal = c.refuseApproval(q)
	case d.NeedsApproval && q.State == model.RequestQueued:
		d.Refusal = "The job now requires approval, and this run was not approved. Request it again."
	case d.NeedsApproval && c.Policy.Teams[groups[0]].Empty():
		d.Refusal = fmt.Sprintf("This run cannot be approved: the group %s has no members in server.yml.", groups[0])
	case closed && q.State == "" && (!q.Options.Repeats() || q.RepairsForUser()) && q.Requester.Kind != model.ByPush: // a push cannot be repeated, so it waits
		d.Refusal = "The job is outside its maintenance windows and cannot change hosts now. Check mode is allowed at any time."
		if q.Options.Rollback != nil {
			d.Refusal = "The job is outside its maintenance windows and cannot change hosts now. An administrator can roll back with --ignore-windows and a reason."
		}
	}

	switch p := c.Pause; {
	case p != nil && (!q.Options.Force || !q.Requested.After(p.Since)):
		d.Wait = fmt.Sprintf("%s has paused all runs: %s", p.Who, p.Reason)
	case c.Rules == nil:
	case q.Options.PlanRequest != 0 && q.NeedsPlan():
		d.Wait = Planning
	case closed && c.Rules.InWindow(c.Now):
		d.Wait = "The maintenance windows that applied when this run was requested are closed. A new request would use the current ones."
	case closed:
		d.Wait = "The job is outside its maintenance windows."
	default:
		d.Wait, d.Unknown = c.overlap(q, !slices.ContainsFunc(rules, func(r model.Rules) bool { return !r.Parallel }))
	}
	return d
}

// rulesOf returns the sets of rules that a request must satisfy.
func (c Conditions) rulesOf(q *model.Request) (rules []model.Rules) {
	if q.Definition != nil {
		old := q.Rules
		if Follows(q) || q.Options.Repeats() {
			old.Windows = nil // or a change of windows could block the schedule forever
		}
		rules = append(rules, old)
	}
	if c.Rules != nil {
		rules = append(rules, *c.Rules)
	}
	return rules
}

func (c Conditions) refuseRequester(q *model.Request, rules []model.Rules) string {
	u, name := c.Requester, q.Requester.Name
	switch denied := RefuseRight(c.Policy, u, RightToRequest(q.Options), q.Project, q.Job); {
	case q.Requester.Kind != model.ByUser:
		return ""
	case u == nil:
		return name + " no longer has access to this server."
	case denied != "" && c.Policy.Restricts(q.Project):
		return denied
	case denied != "":
		return "Running a job requires the role operator, which " + name + " does not have."
	case u.Role.May(model.Administrator):
		return ""
	case q.Options.Force:
		return "Only an administrator can run a job outside its maintenance windows."
	case !q.Options.Adhoc():
		return ""
	}
	for _, r := range rules {
		if text := RefuseCommand(c.Policy, u, q.Project, r.AdhocGroups); text != "" {
			return text
		}
	}
	return ""
}

// refuseApproval says why the approval of a request no longer holds.
func (c Conditions) refuseApproval(q *model.Request) string {
	switch {
	case q.Content != c.Content, q.ApprovedDigest != "" && q.ApprovedDigest != q.Digest():
		return fmt.Sprintf("The project has changed since %s approved this run. Request it again.", q.Approver)
	case RefuseApprover(q, c.Approver, c) != "":
		return fmt.Sprintf("%s approved this run, but is no longer allowed to. Request it again.", q.Approver)
	}
	return ""
}

// ApproverGroups returns the groups that an approver of the request must belong to.
func ApproverGroups(q *model.Request, c Conditions) (groups []string) {
	for _, r := range c.rulesOf(q) {
		if r.Approve != "" && !slices.Contains(groups, r.Approve) {
			groups = append(groups, r.Approve)
		}
	}
	return groups
}

// RefuseApprover says why a user may not approve or reject a request. It uses c.Rules and c.Policy.
func RefuseApprover(q *model.Request, u *model.User, c Conditions) string {
	switch denied := RefuseRight(c.Policy, u, model.RightApprove, q.Project, q.Job); {
	case denied != "":
		return denied
	case q.Requester.Is(u.Name):
		return "You cannot approve your own request."
	}
	for _, g := range ApproverGroups(q, c) {
		if !c.Policy.Teams[g].Has(u) {
			return fmt.Sprintf("This requires a member of the team %s.", g)
		}
	}
	return ""
}
