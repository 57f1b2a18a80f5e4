package playbook

import (
	"volant/controller/project/usererr"
	"volant/internal/py/value"
)

// Projections returns the mapping form of `register`: variable names and the expressions
// that give their values. It is nil if the task registers its whole result, or nothing.
func (t *Task) Projections() *value.Dict {
	d, _ := t.Keywords.Value(Register).(*value.Dict)
	return d
}

// RegisteredNames returns the names of the variables that the task registers.
func (t *Task) RegisteredNames() []string {
	if name := t.Keywords.Text(Register); name != "" {
		return []string{name}
	}
	var names []string
	for k := range t.Projections().All() {
		names = append(names, keyText(k))
	}
	return names
}

// checkRegister returns an error if `register` has a name that no variable can have.
func (t *Task) checkRegister() error {
	v, pos := t.Keywords.Value(Register), t.Keywords.PosOf(Register)
	var err error
	switch v := v.(type) {
	case nil:
	case *value.Dict:
		for k := range v.All() {
			if err = CheckVariableName(k, v.KeyPos(keyText(k))); err != nil {
				break
			}
		}
	default:
		err = CheckVariableName(v, pos)
	}
	if err != nil {
		return usererr.New(usererr.Parser, pos, "Invalid 'register' specified.").Because(err)
	}
	return nil
}
