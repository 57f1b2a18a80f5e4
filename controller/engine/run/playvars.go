package run

import (
	"context"
	"fmt"

	"volant/controller/project/lang/playbook"
	"volant/internal/py/value"
)

// PlayVariables renders some variables of a play for a host. Those that are undefined or fail are left out.
// It is safe for concurrent use.
type PlayVariables func(ctx context.Context, host string, names []string) (*value.Dict, error)

// PlayVariables reads the vars and vars_files of a play, without its roles and tasks. dir is the play's
// directory, and key its playbook.PlayKey.
func (r *Prepared) PlayVariables(file, dir, key string) (PlayVariables, error) {
	data, _, err := r.project.Files.LoadFile(file)
	if err != nil {
		return nil, err
	}
	list, _ := data.(*value.List)
	for i := 0; list != nil && i < len(list.Items); i++ {
		written, ok := list.Items[i].(*value.Dict)
		if !ok || playbook.PlayKey(written.Lookup("name"), written.Lookup("hosts")) != key {
			continue
		}
		bare := value.DictOf("hosts", "all")
		for _, name := range []string{"vars", "vars_files"} {
			if v := written.Lookup(name); v != nil {
				bare.Set(name, v)
			}
		}
		play, err := r.Loader.Make(bare, dir)
		if err != nil {
			return nil, err
		}
		return r.variablesOf(play), nil
	}
	return nil, fmt.Errorf("%s does not have the play any more", file)
}

func (r *Prepared) variablesOf(play *playbook.Play) PlayVariables {
	store := r.store.Quiet() // it has no facts, so no host chooses a value
	variables := store.Play(play, "", nil)
	return func(ctx context.Context, host string, names []string) (*value.Dict, error) {
		c, err := variables.For(ctx, host, nil, nil)
		if err != nil {
			return nil, err
		}
		scope, out := r.project.Engine.Scope(ctx, c, store.ScopeOptions(c, []string{play.Dir})), value.NewDict(0)
		for _, name := range names {
			if v, _, _ := c.Own(name); v != nil {
				if v, untrusted, err := scope.Render(v); err == nil && !untrusted && v != value.Omit {
					out.Set(name, playbook.Plain(v))
				}
			}
		}
		return out, nil
	}
}
