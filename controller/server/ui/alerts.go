package ui

import (
	"maps"
	"slices"
	"time"

	"volant/controller/server/model"
)

// addAlertRows adds the alerts of a request to the rows of its spec.
func addAlertRows(alerts []model.Alert, add func(label string, values ...string)) {
	for _, a := range alerts {
		add("Alert", a.Host, "firing since "+a.StartsAt.Format(time.RFC3339), "fingerprint "+a.Fingerprint)
		add("Alert labels", quotedPairs(a.Labels)...)
		add("Alert annotations", quotedPairs(a.Annotations)...)
	}
}

func quotedPairs(texts map[string]string) (pairs []string) {
	for _, name := range slices.Sorted(maps.Keys(texts)) {
		pairs = append(pairs, model.Quote(name)+": "+model.Quote(texts[name]))
	}
	return pairs
}
