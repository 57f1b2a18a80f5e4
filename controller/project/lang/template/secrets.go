package template

import (
	"strings"

	"volant/internal/lazyregexp"
	"volant/internal/py/value"
)

// secretStores matches the names of lookups that read passwords, keys and the like.
var secretStores = lazyregexp.New(`(?i)(^|[._])(password|unvault|passwordstore|random_password|keyring|onepassword\w*|lastpass|bitwarden\w*|revbitspss|dsv|tss|conjur\w*|cyberark\w*|manifold|merge_secrets|sops|aws_secret|secretsmanager_secret|aws_ssm|ssm_parameter|azure_keyvault_secret|gcp_secret_manager|infisical\w*|doppler\w*|keeper\w*|credstash|hashi_vault|vault_\w+|\w*secret\w*)$`)

// secretVariable matches names of environment variables that hold secrets.
var secretVariable = lazyregexp.New(`(?i)(pass|passwd|password|passphrase|secret|token|credentials?|api_?key|private_?key|secret_?key|access_?key)$`)

// withhold is the result of a plugin that Options.Withheld keeps from running.
func (s *Scope) withhold(plugin string) *value.Undefined {
	s.e.opt.Withheld(plugin)
	return &value.Undefined{Hint: plugin + " was not run"}
}

// readsSecrets reports whether the result of a lookup is confidential.
func readsSecrets(l *LookupCall) bool {
	if base := l.Name[strings.LastIndexByte(l.Name, '.')+1:]; base == "env" {
		for _, t := range l.Terms {
			if name, _ := value.Text(t); secretVariable.MatchString(name) {
				return true
			}
		}
		return false
	}
	return secretStores.MatchString(l.Name)
}
