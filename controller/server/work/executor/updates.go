package executor

import (
	"volant/controller/report/record"
	"volant/controller/server/model"
)

// UpdatesEnviron returns the variable that makes a run ask its hosts about their updates, or none.
// With another ref or inventory, the names of the job's hosts may stand for other hosts.
func UpdatesEnviron(s model.RunSpec) []string {
	o := s.Options
	if !s.Definition.Updates || o.Undo != nil || o.Command != nil || o.OtherHosts() || o.IsPreview() {
		return nil
	}

	narrowed := o.Limited() || o.Variant() || len(o.Held) > 0
	derived := o.Plan != nil || o.Parent != nil || o.Rollback != nil || o.Remediation != nil || o.Converge != nil
	if narrowed || derived {
		return []string{record.UpdatesVariable + "=" + record.UpdatesOfSome}
	}
	return []string{record.UpdatesVariable + "=" + record.UpdatesOfAll}
}
