package updates_test

import (
	"fmt"
	"testing"

	"volant/controller/server/model"
)

func TestAnAnswerThatAHiddenJobContradictsIsUnknown(t *testing.T) {
	s := newSite(t)
	old := func(name string) host { return on(name, lacks(name, "1", "2", true)) }
	current := func(name string) host { return on(name, host{Host: name}) }
	s.ask("shop/site", 3, old("a"), current("b"), old("c"), current("d"), old("e"))
	s.ask("infra/patch", 2, current("e"))
	s.ask("infra/patch", 1, current("a"), old("b"), old("c"), current("d"), on("e", host{Host: "e", Unknown: "no lists"}))

	shop := &model.Permissions{Projects: map[string]model.ProjectRights{"shop": {Project: model.RightView}}}
	f, err := s.Fleet(model.WithPermissions(t.Context(), shop))
	check(t, err)
	for i, want := range []string{"[unknown]", "[unknown]", "[security updates]", "[up_to_date]", "[unknown]"} {
		if h := f.Hosts[i]; fmt.Sprint(h.Statuses()) != want || h.Job != "shop/site" {
			t.Errorf("%s: got %v from %s, want %s from shop/site", h.Name, h.Statuses(), h.Job, want)
		}
	}
}
