package promgate

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"volant/controller/server/model"
)

func TestHowFarBackAQueryReads(t *testing.T) {
	rules := ruleSet{
		"plain":      {{"errors", time.Minute}},
		"job:rate5m": {{"rate(errors[1m])", time.Minute}, {"rate(errors[5m])", 30 * time.Second}},
		"job:chain":  {{"job:rate5m / 2", time.Hour}},
		"job:loop":   {{"job:loop or increase(errors[1m])", time.Minute}},
		"job:fixed":  {{"errors @ 1700000000", time.Minute}},
	}
	for query, want := range map[string]string{
		`errors{path="[1h] offset 1d"} # [2h]`:                              "0s",
		`node_timex_offset_seconds + offset_seconds`:                        "0s",
		`rate(errors_total[5m])`:                                            "5m0s",
		`sum(rate(a[5m])) by (instance) / on (instance) sum(rate(b[ 1m ]))`: "5m0s",
		`rate(a[1h30m]) + rate(b[300]) + rate(c[1.5m])`:                     "1h30m0s",
		`rate({__name__="a"}[300])`:                                         "5m0s",
		`rate(a[5m]) / rate(a[5m] OFFSET 30m)`:                              "35m0s",
		`rate(a[5m]) / rate(a[5m] offset 1d)`:                               "5m0s",
		`rate(a[1m] offset -1h)`:                                            "1m0s",
		`errors offset 10m`:                                                 "11m15s",
		`max_over_time(errors[10m:])`:                                       "11m15s",
		`max_over_time((rate(a[5m]) / rate(b[2m]))[10m:1m] offset 1m)`:      "16m0s",
		`rate(a[5m] @ end())`:                                               "5m0s",
		`plain`:                                                             "0s",
		`avg_over_time(plain[5m])`:                                          "6m15s",
		`job:rate5m`:                                                        "5m30s",
		`max_over_time(job:chain{a="b"}[10m])`:                              "18m0s",
		`job:loop`:                                                          "2m0s",
		`job:unlisted`:                                                      "0s",
		`job:fixed`:                                                         "a fixed time, in the recording rule job:fixed",
		`rate(a[5m * 2])`:                                                   "not a plain duration",
		`a offset (1h + 1m)`:                                                "not a plain duration",
		`rate(a[200y] offset 200y)`:                                         "more than 1w",
	} {
		reach, err := (&reaches{rules: rules, ofRules: map[string]time.Duration{}}).of(query)
		if (err == nil && reach.String() != want) || (err != nil && !strings.Contains(err.Error(), want)) {
			t.Errorf("%s: expected %s, got %s", query, want, fmt.Sprint(reach, err))
		}
	}
}

func TestGateWithoutHostsDoesNotPass(t *testing.T) {
	r := Evaluate(t.Context(), Config{}, "infra", gate("errors"), nil, time.Now(), time.Now())
	if r.Verdict != model.GateInconclusive {
		t.Errorf("expected an inconclusive gate, got %+v", r)
	}
}
