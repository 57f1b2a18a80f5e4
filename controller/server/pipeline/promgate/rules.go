package promgate

import (
	"context"
	"slices"
	"strings"
	"time"

	v1 "github.com/prometheus/client_golang/api/prometheus/v1"
	prom "github.com/prometheus/common/model"

	"volant/internal/lazyregexp"
)

// The samples of a recording rule have the time of its evaluation, not that of its inputs. And a
// range over them has a value long after the rule has stopped.

var (
	// A query with a fallback expects that a rule has no samples at times.
	hasFallback = lazyregexp.New(`(?i)\b(?:or|default)\b`)
	checksAge   = lazyregexp.New(`\btimestamp\s*\(`)
)

// maxRuleDepth bounds a chain of recording rules that read each other.
const maxRuleDepth = 5

// ruleSet has the expressions of recording rules, by the name that they record.
type ruleSet map[string][]string

// recordingRules returns no rules if the server does not list them.
func (c *client) recordingRules(ctx context.Context) ruleSet {
	ctx, cancel := context.WithTimeout(ctx, c.timeout)
	defer cancel()
	listed, _ := c.api.Rules(ctx, nil) // the inputs of its rules are then unknown

	rules := ruleSet{}
	for _, group := range listed.Groups {
		for _, rule := range group.Rules {
			if r, ok := rule.(v1.RecordingRule); ok {
				rules[r.Name] = append(rules[r.Name], r.Query)
			}
		}
	}
	return rules
}

// isRule reports whether a rule records a metric. By convention, only such names have a colon.
func (rules ruleSet) isRule(name string) bool {
	return rules[name] != nil || strings.Contains(name, ":")
}

// inputs returns the metrics from which a metric is known to be computed, other than rules.
func (rules ruleSet) inputs(name string, depth int) (inputs []string) {
	if !rules.isRule(name) {
		return []string{name}
	}
	if depth == maxRuleDepth {
		return nil
	}

	for _, expression := range rules[name] {
		names, _ := operands(expression)
		for _, operand := range names {
			if len(inputs) < maxNames {
				inputs = append(inputs, rules.inputs(operand, depth+1)...)
			}
		}
	}
	slices.Sort(inputs)
	return slices.Compact(inputs)
}

// staleRules has the name of a recording rule for values of the host label.
type staleRules struct {
	stopped    map[prom.LabelValue]string // the rule has samples, but no recent one
	unverified map[prom.LabelValue]string // none of its inputs is known to have a recent sample
}

// staleRules examines the recording rules that the query reads. matcher selects the hosts of the
// wave.
func (e *evaluation) staleRules(ctx context.Context, label, matcher string, finished time.Time) (staleRules, error) {
	stale := staleRules{stopped: map[prom.LabelValue]string{}, unverified: map[prom.LabelValue]string{}}
	names, reach := operands(e.gate.Query)
	rules := e.recordingRules(ctx)
	text := notOperands.ReplaceAllString(e.gate.Query, " ")

	// find adds the hosts that have samples of a rule, but no recent one of the evidence.
	find := func(found map[prom.LabelValue]string, rule string, evidence []string) error {
		query := sampled(label, matcher, []string{rule}, reach)
		if len(evidence) > 0 {
			query += " unless " + sampled(label, matcher, evidence, min(time.Since(finished), maxAge))
		}
		values, err := e.instant(ctx, query)
		for _, s := range values {
			found[s.Metric[e.label]] = rule
		}
		return err
	}

	for _, name := range names {
		if !rules.isRule(name) {
			continue
		}
		if !hasFallback.MatchString(text) {
			if err := find(stale.stopped, name, []string{name}); err != nil {
				return stale, err
			}
		}
		if !checksAge.MatchString(text) {
			if err := find(stale.unverified, name, rules.inputs(name, 0)); err != nil {
				return stale, err
			}
		}
	}
	return stale, nil
}

// problem describes a stale rule of a host, or returns "". A target's series "up" vouches for the
// inputs.
func (s staleRules) problem(host prom.LabelValue, hasTarget bool) string {
	if rule := s.stopped[host]; rule != "" {
		return "has no recent sample of the recording rule " + rule
	}
	if rule := s.unverified[host]; rule != "" && !hasTarget {
		return "has no series up, and no known input of the recording rule " + rule + " has a recent sample"
	}
	return ""
}
