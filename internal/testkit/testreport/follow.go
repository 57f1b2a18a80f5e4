package main

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
)

// result is the outcome of a test or subtest, or of a package if Test is empty.
type result struct {
	Package string
	Test    string
	Action  string  // pass, fail or skip
	Elapsed float64 // seconds
	Reason  string  `json:",omitempty"` // of a skip, or the end of the output of a failure
}

func (r result) name() string { return r.Package + " " + r.Test }

// failureLines is how much of a failed test's output the summary repeats.
const failureLines = 40

// event is a line of `go test -json`.
type event struct {
	result
	Output string
}

// follow prints a line for each package and the output of each failed test.
func follow(in io.Reader, out io.Writer) ([]result, error) {
	var results []result
	running := map[string][]string{} // the output so far, by name
	// By package: go test accepts any program that exits with 0, even before it printed its verdict.
	accepted, finished := map[string]bool{}, map[string]bool{}
	for events := json.NewDecoder(in); ; {
		var e event
		if err := events.Decode(&e); errors.Is(err, io.EOF) {
			return results, nil
		} else if err != nil {
			return results, fmt.Errorf("reading the output of go test: %w", err)
		}
		e.Package = cmp.Or(strings.TrimPrefix(strings.TrimPrefix(e.Package, "volant"), "/"), ".")
		switch e.Action {
		case "build-output":
			fmt.Fprint(out, e.Output)
		case "output":
			running[e.name()] = append(running[e.name()], e.Output)
			accepted[e.Package] = accepted[e.Package] || strings.HasPrefix(e.Output, "ok  \t")
			finished[e.Package] = finished[e.Package] || e.Test == "" && strings.HasSuffix(e.Output, "PASS\n")
		case "pass", "fail", "skip":
			output := running[e.name()]
			delete(running, e.name())
			if e.Action == "skip" {
				e.Reason = skipReason(output)
			}
			if accepted[e.Package] && !finished[e.Package] {
				e.Test, e.Action, output = "", "fail", []string{"FAIL\t" + e.Package + ": exited before its tests finished\n"}
			}
			if e.Action == "fail" {
				fmt.Fprint(out, strings.Join(output, ""))
				e.Reason = strings.Join(output[max(0, len(output)-failureLines):], "")
			}
			if e.Test == "" {
				endPackage(out, e.result, running)
			}
			results = append(results, e.result)
		}
	}
}

// endPackage prints the package's line. After a timeout or a crash, the cause is in the output
// of the tests that did not finish.
func endPackage(out io.Writer, r result, running map[string][]string) {
	for _, name := range slices.Sorted(maps.Keys(running)) {
		if strings.HasPrefix(name, r.name()) {
			if r.Action == "fail" {
				fmt.Fprint(out, strings.Join(running[name], ""))
			}
			delete(running, name)
		}
	}
	if r.Action == "pass" && r.Elapsed > 0 {
		fmt.Fprintf(out, "ok  %-40s %6.1fs\n", r.Package, r.Elapsed)
	}
}

// skipReason returns the first line of the last message that the test logged.
func skipReason(output []string) string {
	const logged = `^\s+\S+\.go:\d+: (.*\S)`
	pattern := regexp.MustCompile(logged)
	for _, line := range slices.Backward(output) {
		if m := pattern.FindStringSubmatch(line); m != nil {
			return m[1]
		}
	}
	return "no reason given"
}

func save(path string, results []result) error {
	data, err := json.Marshal(results)
	if err != nil {
		return err
	}
	return os.WriteFile(path, data, 0o644)
}

func load(paths []string) ([]result, error) {
	var all []result
	for _, path := range paths {
		data, err := os.ReadFile(path)
		if err != nil {
			return nil, err
		}
		var results []result
		if err := json.Unmarshal(data, &results); err != nil {
			return nil, fmt.Errorf("%s: %w", path, err)
		}
		all = append(all, results...)
	}
	return all, nil
}
