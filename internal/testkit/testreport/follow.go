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
	Action  string  // pass, fail, skip or flaky
	Elapsed float64 // seconds
	Reason  string  `json:",omitempty"` // of a skip, or the output of a failure

	// Final says why the failed tests of this package must not be repeated.
	Final string `json:",omitempty"`
}

func (r result) name() string { return r.Package + " " + r.Test }

// event is a line of `go test -json`.
type event struct {
	result
	Output string
}

// raceReports are the signs of a data race. A child process with one exits with 66.
var raceReports = []string{"WARNING: DATA RACE", "race detected during execution", "fatal error: concurrent map", "exit status 66"}

// packageOutput is what the output of a package has shown so far.
type packageOutput struct {
	running  bool
	accepted bool // by go test, which accepts any program that exits with 0
	finished bool // the test program printed its verdict, so all of its tests ran
	cached   bool
	raced    bool
}

func (p *packageOutput) read(e event) {
	for _, report := range raceReports {
		if strings.Contains(e.Output, report) {
			p.raced = true
		}
	}
	if strings.HasPrefix(e.Output, "ok  \t") {
		p.accepted = true
		p.cached = strings.Contains(e.Output, "(cached)")
	}
	isVerdict := strings.HasSuffix(e.Output, "PASS\n") || e.Output == "FAIL\n"
	if isVerdict && e.Test == "" {
		p.finished = true
	}
}

// final returns the value of result.Final.
func (p *packageOutput) final() string {
	switch {
	case p.raced:
		return "it has a data race"
	case !p.finished:
		return "its tests did not finish"
	}
	return ""
}

// follow prints a line for each package and the output of each failed test.
func follow(in io.Reader, out io.Writer) ([]result, error) {
	var results []result
	running := map[string][]string{} // the output so far, by name
	packages := map[string]*packageOutput{}
	for events := json.NewDecoder(in); ; {
		var e event
		if err := events.Decode(&e); errors.Is(err, io.EOF) {
			return append(results, unreported(packages)...), nil
		} else if err != nil {
			return append(results, unreported(packages)...), fmt.Errorf("reading the output of go test: %w", err)
		}
		e.Package = cmp.Or(strings.TrimPrefix(strings.TrimPrefix(e.Package, "volant"), "/"), ".")
		if packages[e.Package] == nil {
			packages[e.Package] = &packageOutput{}
		}
		pkg := packages[e.Package]

		switch e.Action {
		case "start":
			pkg.running = true
		case "build-output":
			fmt.Fprint(out, e.Output)
		case "output":
			running[e.name()] = append(running[e.name()], e.Output)
			pkg.read(e)
		case "pass", "fail", "skip":
			output := running[e.name()]
			delete(running, e.name())
			if e.Action == "skip" {
				e.Reason = skipReason(output)
			}
			if pkg.accepted && !pkg.finished {
				e.Test, e.Action, output = "", "fail", []string{"FAIL\t" + e.Package + ": exited before its tests finished\n"}
			}
			if e.Action == "fail" {
				e.Reason = strings.Join(output, "")
				fmt.Fprint(out, e.Reason)
			}
			if e.Test == "" {
				pkg.running = false
				e.Final = pkg.final()
				endPackage(out, e.result, pkg.cached, running)
			}
			results = append(results, e.result)
		}
	}
}

// unreported returns a failure for each package that was running when go test ended.
func unreported(packages map[string]*packageOutput) []result {
	const reason = "go test was interrupted"
	var results []result
	for name, pkg := range packages {
		if pkg.running {
			results = append(results, result{Package: name, Action: "fail", Reason: reason + "\n", Final: reason})
		}
	}
	return results
}

// endPackage prints the package's line. After a timeout or a crash, the cause is in the output
// of the tests that did not finish.
func endPackage(out io.Writer, r result, cached bool, running map[string][]string) {
	for _, name := range slices.Sorted(maps.Keys(running)) {
		if strings.HasPrefix(name, r.name()) {
			if r.Action == "fail" {
				fmt.Fprint(out, strings.Join(running[name], ""))
			}
			delete(running, name)
		}
	}
	if r.Action != "pass" {
		return
	}
	if cached {
		fmt.Fprintf(out, "ok  %-40s  cached\n", r.Package)
	} else {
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
