package main

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
)

// maxRepeats is the number of failed tests above which the failures are not taken for chance.
const maxRepeats = 10

// repeat runs each failed test in a file of results once more, alone and with the given flags of
// go test. It marks those that pass as flaky, and writes their first output to a file with the
// extension .flaky. It returns an error unless the results had failures and all were flaky.
func repeat(out io.Writer, path string, flags []string) error {
	results, err := load([]string{path})
	if err != nil {
		return err
	}
	tests := repeatable(out, results)
	if len(tests) > maxRepeats {
		return fmt.Errorf("%d tests failed; more than %d are not repeated", len(tests), maxRepeats)
	}

	for _, test := range tests {
		fmt.Fprintf(out, "repeating %s alone\n", test.name())
		second, err := runAlone(out, test, flags)
		if err != nil {
			fmt.Fprintf(out, "%s failed again: %v\n", test.name(), err)
			continue
		}
		markFlaky(results, second)
	}

	err = errors.Join(save(path, results), saveFlaky(out, strings.TrimSuffix(path, ".json")+".flaky", results))
	if len(tests) == 0 || slices.ContainsFunc(results, result.failed) {
		return errors.Join(err, errors.New("the tests did not pass"))
	}
	return err
}

func (r result) failed() bool { return r.Action == "fail" }

// repeatable returns the failed top-level tests that may be repeated. A subtest is not repeated
// without its siblings, because it may depend on them.
func repeatable(out io.Writer, results []result) []result {
	allowed := map[string]bool{}
	for _, r := range results {
		if !r.failed() || r.Test != "" {
			continue
		}
		if r.Final != "" {
			fmt.Fprintf(out, "not repeating %s, because %s\n", r.Package, r.Final)
			continue
		}
		allowed[r.Package] = true
	}

	var tests []result
	for _, r := range results {
		topLevel := r.Test != "" && !strings.Contains(r.Test, "/")
		if topLevel && r.failed() && allowed[r.Package] {
			tests = append(tests, r)
		}
	}
	return tests
}

// runAlone returns the results of one test, or an error if go test failed.
func runAlone(out io.Writer, test result, flags []string) ([]result, error) {
	// The last -run and -count take precedence over those in flags.
	selection := []string{"-count=1", "-run", "^" + regexp.QuoteMeta(test.Test) + "$"}
	cmd := exec.Command("go", slices.Concat([]string{"test", "./" + test.Package, "-json"}, flags, selection)...)
	cmd.Stderr = out
	events, runErr := cmd.Output()

	results, err := follow(bytes.NewReader(events), out)
	return results, errors.Join(runErr, err)
}

// markFlaky marks the failed tests that passed the second time. One that was skipped or did not
// run stays failed. The package passes when none of its tests is left failed.
func markFlaky(results, second []result) {
	passed := map[string]bool{}
	for _, r := range second {
		passed[r.name()] = r.Action == "pass"
	}

	// The result of a package follows those of its tests.
	stillFailing := map[string]bool{}
	for i, r := range results {
		if !r.failed() {
			continue
		}
		switch {
		case !passed[r.name()]:
			stillFailing[r.Package] = true
		case r.Test != "":
			results[i].Action = "flaky"
		case !stillFailing[r.Package]:
			results[i].Action = "pass"
		}
	}
}

// saveFlaky writes the name and the first output of each flaky test, if there is one.
func saveFlaky(out io.Writer, path string, results []result) error {
	var report bytes.Buffer
	for _, r := range results {
		if r.Action == "flaky" {
			fmt.Fprintf(&report, "flaky: %s\n%s", r.name(), r.Reason)
		}
	}
	if report.Len() == 0 {
		return nil
	}
	fmt.Fprintf(out, "the first output of the flaky tests is in %s\n", path)
	return os.WriteFile(path, report.Bytes(), 0o644)
}
