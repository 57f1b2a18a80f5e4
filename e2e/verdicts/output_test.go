package verdicts

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"volant/e2e/generated"
	"volant/internal/lazyregexp"
)

// step is one execution of a task on a host.
type step struct {
	host, place string
	repetition  int // the number of earlier executions
}

// result is what a step did in a real run.
type result struct {
	step
	name    string
	heading int // the number of the task's heading in the output
	// items has the status of each loop item, and what it wrote or printed. A task without a loop
	// has one.
	items []string
	// succeeded says that an item was ok or changed.
	loop, succeeded, failed, ignored bool
}

// stops reports whether the host leaves its block or its play at this step.
func (r *result) stops() bool { return r != nil && r.failed && !r.ignored }

// outcome is the text by which two results are compared. It lacks the messages of failures.
func (r *result) outcome() string {
	if r == nil {
		return "not reached"
	}
	text := strings.Join(r.items, "; ")
	switch {
	case r.stops():
		return "FAILED " + text
	case r.failed:
		return "IGNORED " + text
	}
	return text
}

// run is a real run, as the default callback prints it with runArgs.
type run struct {
	generated.Outcome
	results     []*result
	byStep      map[step]*result
	failedHosts map[string]bool // by the recap
	abortedAt   string          // the place of the task that notified a missing handler
}

// projectDir is the directory of the project in a generated.Outcome.
const projectDir = "/WORK/p/"

// missingHandler is a part of an error that ends a run without a failed task.
const missingHandler = "was not found in either the main handlers list"

var (
	entryStart  = lazyregexp.New(`(?m)^(?:PLAY |TASK \[|RUNNING HANDLER \[|(?:ok|changed|skipping|failed|fatal): \[|\.\.\.ignoring|--- before)`)
	taskHeading = lazyregexp.New(`^(?:TASK|RUNNING HANDLER) \[((?s:.*?))\] \*+\n(?:task path: (.*))?`)
	statusLine  = lazyregexp.New(`^(ok|changed|skipping|failed|fatal): \[([^\] ]*)( -> [^\](]*)?[^\]]*\]((?: =>)? \(item=)?`)
	addedLine   = lazyregexp.New(`(?m)^\+(?:[^+\n].*)?$`)
	failedHost  = lazyregexp.New(`(?m)^(\S+) +: ok=.*(?:unreachable|failed)=[1-9]`)
	omitToken   = lazyregexp.New(`__omit_place_holder__[0-9a-f]{40}`)
	// Before 2.19, debug adds the error to this text if the run is verbose.
	undefinedText = lazyregexp.New(`(VARIABLE IS NOT DEFINED!)(?:[^"\\]|\\.)*`)
)

// placeOf identifies a task by FILE:LINE. Tasks that no file has are identified by their name,
// because their position depends on the version.
func placeOf(name, position string) string {
	const validation = "Validating arguments against arg spec"
	if strings.Contains(name, validation) {
		return validation
	}
	return strings.TrimPrefix(position, projectDir)
}

// outputParser reads the entries of a run's output in order.
type outputParser struct {
	*run
	name, place string
	heading     int
	current     map[string]*result // by host, under this heading
	last        *result
	added       []string // by the diffs that precede the next result
}

func parseRun(o generated.Outcome) *run {
	r := &run{Outcome: o, byStep: map[step]*result{}, failedHosts: map[string]bool{}}
	p := &outputParser{run: r, current: map[string]*result{}}
	starts := entryStart.FindAllStringIndex(o.Stdout, -1)
	for i, start := range starts {
		end := len(o.Stdout)
		if i+1 < len(starts) {
			end = starts[i+1][0]
		}
		p.read(o.Stdout[start[0]:end])
	}
	for _, m := range failedHost.FindAllStringSubmatch(o.Stdout, -1) {
		r.failedHosts[m[1]] = true
	}
	if strings.Contains(o.Stderr, missingHandler) {
		r.abortedAt = p.place
	}
	return r
}

func (p *outputParser) read(entry string) {
	if m := taskHeading.FindStringSubmatch(entry); m != nil {
		p.name, p.place, p.added = m[1], placeOf(m[1], m[2]), nil
		p.heading++
		clear(p.current)
		return
	}
	if m := statusLine.FindStringSubmatch(entry); m != nil {
		p.readResult(entry, m[1], m[2], m[3], m[4] != "")
		return
	}
	switch {
	case strings.HasPrefix(entry, "--- before"):
		p.added = append(p.added, addedLine.FindAllString(entry, -1)...)
	case strings.HasPrefix(entry, "...ignoring"):
		p.last.ignored = true
	}
}

func (p *outputParser) readResult(entry, status, host, delegate string, isItem bool) {
	r := p.resultOf(host)
	added := p.added
	p.last, p.added = r, nil
	if status == "fatal" {
		status = "failed"
	}
	r.failed = r.failed || status == "failed"
	if r.loop && !isItem {
		return // whether a loop has a summary depends on the version
	}
	r.loop = isItem
	switch status {
	case "skipping":
		r.items = append(r.items, status)
	case "failed":
		r.items = append(r.items, status+" "+effects(entry, true))
	default:
		r.succeeded = true
		r.items = append(r.items, fmt.Sprintf("%s%s %s %q", status, delegate, effects(entry, false), added))
	}
}

func (p *outputParser) resultOf(host string) *result {
	if r := p.current[host]; r != nil {
		return r
	}
	r := &result{step: step{host: host, place: p.place}, name: p.name, heading: p.heading}
	for p.byStep[r.step] != nil {
		r.repetition++
	}
	p.current[host], p.byStep[r.step] = r, r
	p.results = append(p.results, r)
	return r
}

var (
	// effectKeys are the keys of a result that say what a task did. Others depend on the version of
	// the module.
	effectKeys = strings.Fields("add_host ansible_facts ansible_stats attempts censored checksum cmd content exists mode ping rc stderr stdout")
	// failureKeys say how far a failed task came.
	failureKeys = strings.Fields("attempts rc stdout")
)

// effects returns what the result in an entry says that the task wrote or printed.
func effects(entry string, failed bool) string {
	values, printed := decodeResult(entry)
	if stat, ok := values["stat"].(map[string]any); ok {
		values = stat
	}
	maps.DeleteFunc(values, func(key string, _ any) bool {
		switch {
		case failed:
			return !slices.Contains(failureKeys, key)
		case printed: // debug shows these names only before 2.19
			return key == "ansible_loop_var" || key == "ansible_index_var"
		}
		return !slices.Contains(effectKeys, key)
	})
	encoded, _ := json.Marshal(values) // they were JSON
	text := generated.Outcome{Stdout: string(encoded)}.Settled().Stdout
	return undefinedText.ReplaceAllString(omitToken.ReplaceAllString(text, "OMIT"), "$1")
}

// decodeResult returns the JSON object of an entry. printed says that the task itself shows it, as
// debug does.
func decodeResult(entry string) (values map[string]any, printed bool) {
	rest := strings.ReplaceAll(entry, "Infinity", "1e999") // Python writes it, and it is not JSON
	for {
		_, after, found := strings.Cut(rest, "=> {")
		if !found {
			return map[string]any{}, false
		}
		decoder := json.NewDecoder(strings.NewReader("{" + after))
		decoder.UseNumber()
		if decoder.Decode(&values) == nil {
			return values, strings.HasPrefix(after, "\n")
		}
		rest = after // it was in the label of an item
	}
}
