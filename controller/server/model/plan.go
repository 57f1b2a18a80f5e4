package model

// NeedsPlan reports whether the run must be held to a plan that it does not have yet.
func (s RunSpec) NeedsPlan() bool {
	o := s.Options
	return o.Plan == nil && (o.PlanRequest != 0 || s.Definition != nil && s.Definition.Plan && o.RunsJob())
}

// RunsJob reports whether the options run a job's playbooks to change hosts.
func (o Options) RunsJob() bool { return !o.Check && o.Undo == nil && o.Command == nil }

// RunsDueHandlers reports whether the run completes the handlers that failed runs of its job have
// left due on its hosts. ansible-core would not, so a schedule, a push or an alert does that only
// in a job with a plan or with converge.
func (s RunSpec) RunsDueHandlers() bool {
	switch o := s.Options; {
	case !o.RunsJob(), o.Inventory != "":
		return false
	case o.Plan != nil, o.Repeats():
		return true
	case o.Variant():
		return false
	}
	return s.Converges() || !s.Requester.Kind.IsTrigger()
}

// MakesPlan reports whether the run is volant plan.
func (o Options) MakesPlan() bool { return o.PlanFor != 0 || o.PlanOnly }

// Planned reports whether a request makes a plan, or has requested or got one.
func (o Options) Planned() bool { return o.PlanFor != 0 || o.PlanRequest != 0 || o.Plan != nil }

// WithoutPlan returns the spec as it was before its plan was requested.
func (s RunSpec) WithoutPlan() RunSpec {
	s.Options.PlanRequest, s.Options.Plan, s.Options.ReplacedPlan = 0, nil, ""
	return s
}

// Requestable returns the options without those that only the server sets, or that do not apply.
func (o Options) Requestable() Options {
	o.PlanFor, o.PlanRequest, o.Plan, o.Parent, o.Step, o.Remediation = 0, 0, nil, nil, nil, nil
	o.ReplacedPlan, o.Converge = "", nil
	o.Rollback = nil
	o.Previewed, o.SecretsDigest = nil, ""
	o.StrictCheck = false
	o.LaterInventory = nil
	o.PlanOnly = o.PlanOnly && o.Check && o.Command == nil && o.Undo == nil
	return o
}
