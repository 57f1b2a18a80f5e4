package plugins

import (
	"encoding/base64"

	"volant/internal/py/value"
)

// aboutRun answers the questions that a plugin of any kind may cause: those about the command line
// and the vault secrets. It returns nil for others. It also shows what a plugin displays on
// standard error.
func (h *Helper) aboutRun(question *value.Dict) *value.Dict {
	if question.Lookup("note") == "stderr" {
		h.displayError(question)
	}
	switch question.Lookup("ask") {
	case "command_line":
		args := h.opt.CommandLine
		if len(args) == 0 {
			args = []string{"ansible-inventory", "--list"}
		}
		return value.DictOf("value", value.Strings(args...))
	case "vault_ids":
		ids := &value.List{}
		for _, s := range h.vaultSecrets() {
			ids.Items = append(ids.Items, s.ID)
		}
		return value.DictOf("value", ids)
	case "vault_password":
		secrets := h.vaultSecrets()
		n, ok := question.Lookup("number").(int64)
		if !ok || n < 0 || n >= int64(len(secrets)) {
			return refusal("there is no such vault secret")
		}
		h.opt.Masker.DiscoverPassword(string(secrets[n].Key))
		return value.DictOf("value", tagged("bytes", base64.StdEncoding.EncodeToString(secrets[n].Key)))
	}
	return nil
}
