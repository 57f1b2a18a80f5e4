package task

import (
	"context"
	"slices"
	"strings"

	"volant/controller/project/lang/playbook"
	"volant/internal/py/value"
)

// checkLocales corrects the result of locale_gen in a plan. The module's check mode never reports a change.
func (it *item) checkLocales(ctx context.Context, res *value.Dict) {
	if it.try == nil || it.resolved != "community.general.locale_gen" || res.Bool("failed") {
		return
	}
	normalize := strings.NewReplacer("-", "", "_", "", ",", " ")
	fields := func(text string) []string { return strings.Fields(normalize.Replace(strings.ToLower(text))) }
	listing, err := it.host.Raw(ctx, "locale -a", "/bin/sh")
	present := fields(value.Str(listing.Lookup("stdout")))
	wanted := fields(strings.Join(playbook.TextList(it.args.Dict.Lookup("name")), " "))
	missing := slices.ContainsFunc(wanted, func(name string) bool { return !slices.Contains(present, name) })
	remove := value.Str(it.args.Dict.Lookup("state")) == "absent"
	if err != nil || missing != remove {
		res.Set("changed", true)
	}
}
