package main

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
)

// failureLines is how much of a failed test's output the summary repeats.
const failureLines = 40

// outcomes returns one result for each test. Of a test that is in several suites, a failure
// counts first, then a flaky result, a pass and a skip.
func outcomes(results []result) map[string]result {
	rank := map[string]int{"skip": 1, "pass": 2, "flaky": 3, "fail": 4}
	byName := map[string]result{}
	for _, r := range results {
		if (r.Test != "" || r.Action == "fail") && rank[r.Action] >= rank[byName[r.name()].Action] {
			byName[r.name()] = r
		}
	}
	return byName
}

// summarize prints the skips by reason, the flaky tests, the failures and the totals. Subtests
// count as tests, and flaky tests as passed.
func summarize(out io.Writer, results []result) error {
	count, skipped := map[string]int{}, map[string][]string{}
	var failed, flaky []string
	tests := outcomes(results)
	for _, name := range slices.Sorted(maps.Keys(tests)) {
		r := tests[name]
		count[r.Action]++
		switch r.Action {
		case "skip":
			skipped[r.Reason] = append(skipped[r.Reason], name)
		case "flaky":
			flaky = append(flaky, name)
			count["pass"]++
		case "fail":
			failed = append(failed, name)
		}
	}
	for _, reason := range slices.Sorted(maps.Keys(skipped)) {
		fmt.Fprintf(out, "skipped (%d): %s\n    %s\n", len(skipped[reason]), reason, strings.Join(skipped[reason], "\n    "))
	}
	for _, name := range flaky {
		fmt.Fprintf(out, "flaky: %s\n%s", name, lastLines(tests[name].Reason))
	}
	for _, name := range failed {
		fmt.Fprintf(out, "failed: %s\n%s", name, lastLines(tests[name].Reason))
	}
	fmt.Fprintf(out, "%d passed, %d failed, %d skipped\n", count["pass"], count["fail"], count["skip"])
	if count["fail"] > 0 || count["pass"] == 0 {
		return errors.New("the tests did not pass")
	}
	return nil
}

func lastLines(text string) string {
	lines := slices.Collect(strings.Lines(text))
	return strings.Join(lines[max(0, len(lines)-failureLines):], "")
}
