package queue

import "volant/controller/server/model"

// SameRun reports whether two specs run the same command for the same requester. They may differ
// in the project's content, and in what does not reach the run: the rules and the reason.
// Each may have its own plan.
func SameRun(a, b model.RunSpec) bool {
	a, b = a.WithoutPlan(), b.WithoutPlan()
	a.Content, a.Rules, a.Reason = b.Content, b.Rules, b.Reason
	return a.Encode() == b.Encode()
}

// Follows reports whether a request runs the project as it is at the start. A schedule does, so
// that a correction made during a pause takes effect. So do the check after a hint or a
// remediation, and the retry of a push, which may come after a later push. An approval always fixes
// the content, and so do a plan and a pipeline.
func Follows(q *model.Request) bool {
	fixed := q.Approver != "" || q.Options.Planned() || q.Options.Parent != nil || q.Options.IsComparison() || q.Options.Converge != nil
	if fixed {
		return false
	}

	switch q.Requester.Kind {
	case model.BySchedule, model.ByWatch:
		return true
	case model.ByRemediation:
		return q.Options.Check
	case model.ByPush:
		return q.Attempt > 1
	}
	return false
}

// Revise checks the spec that a request's options yield at the start, and says why the request
// must not run with it. An earlier state of a directory cannot be restored, so a request that needs
// no approval accepts changed files as long as its command stays the same.
func Revise(q *model.Request, now model.RunSpec) (refusal string) {
	if q.Approver == "" { // it runs the requirements that are installed at its start
		now.Content.Branches = q.Content.Branches
	}
	if Follows(q) || q.Digest() == now.Digest() || q.Approver == "" && now.Content.Commit == "" && SameRun(q.RunSpec, now) {
		return ""
	}
	return "The job has changed since this run was requested. Request it again."
}
