package runner

import (
	"volant/controller/project/compat"
	"volant/internal/masking"
	"volant/internal/py/value"
	"volant/wire"
)

// censors reports whether core_behavior removes no_log values from a result in which the module would leave them.
func censors(t *wire.Task) bool {
	core, _ := value.Text(taskOption(t, "version"))
	return t.Python != nil && compat.Of(core).Has(compat.ModulesRegisterSecrets) && !compat.Of(t.Python.Behavior).Has(compat.ResultsKeepNoLogValues)
}

// dropUnusedSecrets keeps only those of a module's registered secrets that its result contains.
// A job's status file would otherwise list the no_log values that were removed from the result.
func dropUnusedSecrets(res *value.Dict) {
	list, ok := res.Lookup(masking.ResultKey).(*value.List)
	if !ok {
		return
	}
	res.Delete(masking.ResultKey)
	texts := make([]string, len(list.Items))
	for i, item := range list.Items {
		texts[i] = value.Str(item)
	}
	if used := masking.Of(texts...).RegisteredIn(res); len(used) > 0 {
		res.Set(masking.ResultKey, value.Strings(used...))
	}
}
