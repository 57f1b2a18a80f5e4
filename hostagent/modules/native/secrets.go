package native

import (
	"slices"

	"volant/controller/project/compat"
	"volant/internal/masking"
	"volant/internal/py/value"
)

// protect keeps the values of no_log options from being shown. It lists them for the controller, which
// masks its output. For an ansible-core or a core_behavior without masking, it removes them from the result.
func (c *Call) protect(res Result, noLog []string) {
	if len(noLog) == 0 {
		return
	}
	registers := c.Has(compat.ModulesRegisterSecrets)
	if !registers || c.Censor {
		slices.SortStableFunc(noLog, func(a, b string) int { return len(b) - len(a) })
		for i := range res.Len() {
			_, v := res.At(i)
			if _, isBool := v.(bool); !isBool && v != nil {
				res.SetAt(i, censor(v, noLog, 0))
			}
		}
	}
	if registers {
		res.Set(masking.ResultKey, value.Strings(noLog...))
	}
}

// logText returns the function that turns the value of an argument into its text in the host's log.
func (c *Call) logText(noLog []string) func(v any) string {
	var known *masking.Masker
	if c.Has(compat.ModulesRegisterSecrets) {
		if all := slices.Concat(c.Secrets, noLog); len(all) > 0 {
			known = masking.Of(all...)
		}
		return func(v any) string { return known.Mask(value.Str(known.MaskValue(v))) }
	}
	if len(c.Secrets) > 0 {
		// In one pass, since a no_log value is not found once a secret inside it is masked.
		known = masking.Of(slices.Concat(c.Secrets, noLog)...).With(masking.Hidden)
	}
	// Secrets are masked before the value is quoted and shortened.
	return func(v any) string { return loggedText(value.Str(known.MaskValue(v)), noLog) }
}
