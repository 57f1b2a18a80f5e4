package run

import (
	"testing"

	"volant/controller/project/lang/playbook"
	"volant/internal/py/value"
)

func TestGatherSettingsAreDefaultsOfPlaysUntil217(t *testing.T) {
	for version, want := range map[string]string{
		"2.17": "[['/srv/facts', ['!all'], 7], ['/srv/facts', ['network'], None]]",
		"2.18": "[[None, None, None], [None, ['network'], None]]",
	} {
		r := prepareFiles(t, Request{Playbooks: []string{"site.yml"}}, false, map[string]string{
			"ansible.cfg": "[defaults]\nfact_path = /srv/facts\ngather_subset = !all\ngather_timeout = 7\n" +
				"[volant]\ncore_behavior = " + version,
			"site.yml": "[{hosts: all}, {hosts: all, gather_subset: [network], gather_timeout: null}]",
		})
		book, err := r.Loader.Load("site.yml")
		if err != nil {
			t.Fatal(err)
		}
		plays := value.ListOf()
		for _, play := range book.Plays {
			kw := play.Keywords
			gather := value.ListOf(kw.Value(playbook.FactPath), kw.Value(playbook.GatherSubset), kw.Value(playbook.GatherTimeout))
			plays.Items = append(plays.Items, gather)
		}
		if got := value.Repr(plays); got != want {
			t.Errorf("%s: want %s, got %s", version, want, got)
		}
	}
}
