package template

import (
	"volant/controller/project/lang/jinja"
	"volant/controller/project/usererr"
	"volant/internal/masking"
	"volant/internal/py/value"
)

var secretFilters = map[string]*jinja.Plugin{
	"register_secret": def("register_secret(secret, *, validation_action='error')", registerSecret),
	"mask_secrets":    def("mask_secrets(value, mask_placeholder='$REDACTED$')", maskSecrets),
}

// masker returns the secrets of the run, or nil outside of one.
func masker(c *jinja.Context) *masking.Masker {
	if s := of(c); s != nil {
		return s.e.opt.Masker
	}
	return nil
}

func registerSecret(c *jinja.Context, a []any) (any, error) {
	text, ok := value.Text(a[0])
	problem := "Secret must be a string"
	if ok {
		if masking.Trim(text) != "" {
			masker(c).Register(text)
			return a[0], nil
		}
		problem = "Secret must not be empty after trimming whitespace"
	}
	switch action, _ := value.Text(a[1]); {
	case action == "error": // the value is not masked, so the template's source must not be shown
		return nil, &usererr.Error{Msg: problem, Confidential: true}
	case action == "warn" && of(c) != nil:
		of(c).warn(problem, nil, "")
	}
	return a[0], nil
}

func maskSecrets(c *jinja.Context, a []any) (any, error) {
	volatile(c) // more secrets may be registered before the next use
	m := masker(c)
	if !m.Active() || !truth(c, a[0]) {
		return a[0], nil
	}
	if placeholder, ok := value.Text(a[1]); ok {
		m = m.With(placeholder)
		if text, ok := value.Text(a[0]); ok {
			if masked := m.Mask(text); masked != text {
				return masked, nil
			}
			return a[0], nil
		}
		if list, ok := a[0].(*value.List); ok {
			return m.MaskValue(list), nil
		}
	}
	return nil, failf("secret masking failed")
}
