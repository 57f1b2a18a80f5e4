package playbook

import "volant/internal/py/value"

// RoleOptions converts the rendered options of an include_role task to booleans.
func (t *Task) RoleOptions(rendered *value.Dict) (*value.Dict, error) {
	out := value.NewDict(4)
	for _, k := range []Keyword{Public, AllowDuplicates, RolespecValidate, Rescuable} {
		v, ok := rendered.Get(k.String())
		if !ok || v == nil {
			continue
		}
		pos := t.Args.ValuePos(k.String())
		b, err := Coerce(k, v, pos)
		if err != nil {
			return nil, KeywordError(k, pos, err)
		}
		out.Set(k.String(), b)
	}
	return out, nil
}

// NotRescuable reports whether the task is an include_role with a literal `rescuable: false`.
func (t *Task) NotRescuable() bool {
	if t.Include != IncludeRole || t.RoleArgs.Rescuable == nil {
		return false
	}
	v, err := Coerce(Rescuable, t.RoleArgs.Rescuable, t.Pos)
	return err == nil && v == false
}
