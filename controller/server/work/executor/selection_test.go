package executor

import (
	"slices"
	"testing"

	"volant/controller/server/model"
)

func TestLimitIsDescribedAsItWasWritten(t *testing.T) {
	held := []string{"h3"}
	for _, c := range []struct {
		job     string
		options model.Options
		want    string
	}{
		{"web", model.Options{}, "web"},
		{"web", model.Options{Limit: "h1,h4"}, "h1,h4 within web"},
		{"", model.Options{Held: held}, "all, without held hosts"},
		{"web", model.Options{Hosts: []string{"h3", "h1"}, Held: held}, "h1 within web"},
		{"web", model.Options{Hosts: []string{"h1"}, Limit: "h*", Parent: &model.Parent{}}, "h1"},
		{"web", model.Options{Hosts: slices.Repeat([]string{"host"}, maxLimit)}, "individually selected hosts within web"},
	} {
		if got := describeLimit(model.RunSpec{Definition: &model.Definition{Limit: c.job}, Options: c.options}); got != c.want {
			t.Errorf("expected %q, got %q", c.want, got)
		}
	}
}
