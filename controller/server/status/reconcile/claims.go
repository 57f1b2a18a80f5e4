package reconcile

import (
	"context"

	"volant/controller/server/model"
	"volant/controller/server/status/converge"
	"volant/controller/server/status/remediation"
)

// protectClaimedDrift keeps convergence from resolving the doubts about hosts whose drift someone
// has acknowledged or silenced. The run would overwrite an emergency fix.
func (rc *Service) protectClaimedDrift(ctx context.Context, e *evidence, doubts map[string]converge.Doubt) error {
	for host, row := range e.rows {
		_, doubted := doubts[host]
		if row.Unverified && !doubted && e.results[host].Found() == model.HostDrifted {
			doubts[host] = converge.Doubt{Cause: model.Event{Kind: model.ReasonReturned}}
		}
	}

	anyDrifted := false
	for host := range doubts {
		anyDrifted = anyDrifted || e.results[host].Found() == model.HostDrifted
	}
	if !anyDrifted {
		return nil
	}

	findings, err := rc.unresolved(ctx, e.project+"/"+e.job.Name)
	waitForClaims(doubts, findings)
	return err
}

func waitForClaims(doubts map[string]converge.Doubt, findings map[string]remediation.Finding) {
	for host, doubt := range doubts {
		finding := findings[host]
		if claim := finding.Claim(finding.Since); claim != "" && finding.Status == model.HostDrifted {
			doubt.Wait = claim + " A run would overwrite it, so run the job when that is intended."
			doubt.Claimed, doubt.AwaitsTurn = true, false
			doubts[host] = doubt
		}
	}
}
