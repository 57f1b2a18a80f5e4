package promgate

import (
	"context"
	"slices"
	"strings"
	"time"

	v1 "github.com/prometheus/client_golang/api/prometheus/v1"
	prom "github.com/prometheus/common/model"

	"volant/internal/lazyregexp"
	"volant/internal/wait"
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

// ruleSet has the recording rules, by the name that they record.
type ruleSet map[string][]recordingRule

type recordingRule struct {
	query    string
	interval time.Duration // between its evaluations
}

// recordingRules returns no rules if the server does not list them. Their inputs and ranges are
// then unknown.
func (c *client) recordingRules(ctx context.Context) ruleSet {
	var listed v1.RulesResult
	for attempt := 1; ; attempt++ {
		var err error
		limited, cancel := context.WithTimeout(ctx, c.timeout)
		listed, err = c.api.Rules(limited, nil)
		cancel()
		if err == nil || attempt == attempts || !transient(err) || !wait.Sleep(ctx, time.Duration(attempt)*retryDelay) {
			break
		}
	}

	rules := ruleSet{}
	for _, group := range listed.Groups {
		for _, rule := range group.Rules {
			if r, ok := rule.(v1.RecordingRule); ok {
				rules[r.Name] = append(rules[r.Name], recordingRule{r.Query, time.Duration(group.Interval * float64(time.Second))})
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

	for _, rule := range rules[name] {
		names, _ := operands(rule.query)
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
		if !e.rules.isRule(name) {
			continue
		}
		if !hasFallback.MatchString(text) {
			if err := find(stale.stopped, name, []string{name}); err != nil {
				return stale, err
			}
		}
		if !checksAge.MatchString(text) {
			if err := find(stale.unverified, name, e.rules.inputs(name, 0)); err != nil {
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
