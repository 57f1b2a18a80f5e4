package jobs

import (
	"reflect"
	"strings"
	"testing"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/status/remediation"
)

func TestRemediateKey(t *testing.T) {
	got, errs := parsePipelines(t, `
defaults: {playbook: p.yml, remediate: {max_repeats: 9}}
jobs:
  plain: {remediate: true}
  tuned: {remediate: {grace: 0s, hosts_at_a_time: 4, max_hosts: 5%, max_repeats: 1}}
  "off": {remediate: false}
  check: {check: true}
  steps: {steps: [plain]}
`)
	for name, want := range map[string]remediation.Rules{
		"plain": {Grace: 5 * time.Minute, HostsAtATime: 1, MaxRepeats: 3},
		"tuned": {HostsAtATime: 4, MaxHosts: model.Amount{Percent: 5}, MaxRepeats: 1},
		"off":   {}, "check": {}, "steps": {},
	} {
		if r := got[name].Remediate; errs != "" || !reflect.DeepEqual(r.Rules(), want) || r.On != (want.MaxRepeats > 0) {
			t.Errorf("%s: got %+v and %q, want %+v", name, r, errs, want)
		}
	}
	for keys, want := range map[string]string{
		"remediate: true, check: true":       "cannot be combined with check",
		"remediate: true, steps: [other]":    "remediate cannot be combined with steps",
		"remediate: soon":                    "must be true, false or a mapping",
		"remediate: {grace: -1s}":            "is not a duration",
		"remediate: {max_hosts: 0}":          "must be above 0",
		"remediate: {hosts_at_a_time: 0}":    "must be above 0",
		"remediate: {max_repeats: -1}":       "must be above 0",
		"remediate: {hosts_at_one_time: 10}": "hosts_at_one_time",
	} {
		if _, errs := parsePipelines(t, "defaults: {playbook: p.yml}\njobs:\n  other: {}\n  site: {"+keys+"}\n"); !strings.Contains(errs, want) {
			t.Errorf("%s: got %q, want an error with %q", keys, errs, want)
		}
	}
}
