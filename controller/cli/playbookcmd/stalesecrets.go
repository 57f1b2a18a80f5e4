package playbookcmd

import (
	"encoding/json"
	"strings"

	"volant/controller/change/plan"
	"volant/internal/jobenv"
)

// adviceAfterRotation is for a wave or a slice whose plan has another value of a secret.
const adviceAfterRotation = "Resuming would repeat this plan. Cancel the pipeline if it is open, and run the job again. That also gives the new value to the hosts of earlier stages."

// secretsByVariable returns the names of the secrets that a server passes as extra variables, given
// the value of jobenv.SecretDigests.
func secretsByVariable(digests string) map[string]string {
	var byKey map[string]string
	_ = json.Unmarshal([]byte(digests), &byKey) // without them, the message names the variables

	secrets := map[string]string{}
	for key := range byKey {
		if use, ok := strings.CutPrefix(key, jobenv.SecretInVariable+" "); ok {
			variable, secret, _ := strings.Cut(use, " ")
			secrets[variable] = secret
		}
	}
	return secrets
}

// staleInputs returns the error of a plan whose inputs differ, or nil.
func (p *runner) staleInputs(key *plan.Key, sources *plan.Sources) error {
	digests, _ := p.Getenv(jobenv.SecretDigests)
	sources.Secrets = secretsByVariable(digests)
	differences, secretChanged := p.applying.plan.StaleWithSecrets(key, sources)
	if len(differences) == 0 {
		return nil
	}

	_, isStage := p.Getenv(jobenv.PartOfPlan)
	if isStage && secretChanged {
		return staleWith(adviceAfterRotation, differences)
	}
	return stale(differences...)
}
