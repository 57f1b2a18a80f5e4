package main

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
)

// outcomes returns one result for each test. Of a test that is in several suites, a failure
// counts before a pass, and a pass before a skip.
func outcomes(results []result) map[string]result {
	rank := map[string]int{"skip": 1, "pass": 2, "fail": 3}
	byName := map[string]result{}
	for _, r := range results {
		if (r.Test != "" || r.Action == "fail") && rank[r.Action] >= rank[byName[r.name()].Action] {
			byName[r.name()] = r
		}
	}
	return byName
}

// summarize prints the skips by reason, the failures and the totals. Subtests count as tests.
func summarize(out io.Writer, results []result) error {
	count, skipped := map[string]int{}, map[string][]string{}
	var failed []string
	tests := outcomes(results)
	for _, name := range slices.Sorted(maps.Keys(tests)) {
		r := tests[name]
		count[r.Action]++
		switch r.Action {
		case "skip":
			skipped[r.Reason] = append(skipped[r.Reason], name)
		case "fail":
			failed = append(failed, name)
		}
	}
	for _, reason := range slices.Sorted(maps.Keys(skipped)) {
		fmt.Fprintf(out, "skipped (%d): %s\n    %s\n", len(skipped[reason]), reason, strings.Join(skipped[reason], "\n    "))
	}
	for _, name := range failed {
		fmt.Fprintf(out, "failed: %s\n%s", name, tests[name].Reason)
	}
	fmt.Fprintf(out, "%d passed, %d failed, %d skipped\n", count["pass"], count["fail"], count["skip"])
	if count["fail"] > 0 || count["pass"] == 0 {
		return errors.New("the tests did not pass")
	}
	return nil
}
