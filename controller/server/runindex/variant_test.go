package runindex_test

import (
	"testing"

	"volant/controller/record"
	"volant/controller/server/model"
	"volant/internal/testkit/sample"
)

func TestVariantIsNoBaselineAndRemovesNoHosts(t *testing.T) {
	for _, v := range []record.Variant{{Tags: "app"}, {SkipTags: "config"}, {Inventory: "production"}, {Ref: "next"}} {
		f := newFixture(t)
		applied := site(four, nil)
		applied.Key, applied.Files = key, map[string]string{"site.yml": "1"}
		f.run(applied)
		partial := site([]string{"web1"}, nil)
		partial.Variant, partial.Key, partial.Files = v, key, map[string]string{"site.yml": "2"}
		f.run(partial)
		f.states("after a run with launch options", model.States{Hosts: 4, InSync: 4})
		check := site(four, map[string]sample.Outcome{"web1": changed})
		check.Check, check.Key, check.Files = true, key, partial.Files
		f.run(check)
		f.states("after a check of the change that it did not apply", model.States{Hosts: 4, InSync: 3, Pending: 1})
	}
}
