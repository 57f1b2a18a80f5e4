package transaction

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"volant/internal/lazyregexp"
)

const (
	// Module is the agent's module that reports its platform and removes stores. An agent that has
	// it also knows Key.
	Module = "volant.fleet.packages"
	// Key is the option of a sub-task that has a Request, and the key of its result that has an
	// Answer. Both are JSON.
	Key = "volant_packages"
)

// Step is what a Request asks for.
type Step string

// The steps.
const (
	// Preview runs the task in check mode, and leaves the host's package lists as they are.
	Preview Step = "preview"
	// Resolve refreshes the host's lists if the task does, and finds what it would change now.
	Resolve Step = "resolve"
	// Install downloads Request.Changes, and runs the task with no other package available. In
	// check mode it ends after the download and a simulation.
	Install Step = "install"
)

// Request accompanies a sub-task of apt, dnf or dnf5.
type Request struct {
	Step Step `json:"step"`
	// Store names the directory on the host that has the downloads and the private lists. Keep
	// says that it outlasts the run.
	Store string `json:"store"`
	Keep  bool   `json:"keep,omitempty"`
	// Lists names the private lists. Requests with the same name refresh them only once.
	Lists string `json:"lists"`
	// Fresh says that an earlier task refreshes the lists.
	Fresh bool `json:"fresh,omitempty"`
	// Refreshed says that Resolve has already done the task's refresh.
	Refreshed bool `json:"refreshed,omitempty"`

	// Changes are those that Install allows.
	Changes []Change `json:"changes,omitempty"`
	// Checksums are those that their files must have, as far as a preview has reported them.
	Checksums Checksums `json:"checksums,omitempty"`
	// Follows says that earlier tasks may have made some of them unnecessary, or have left more
	// packages for the task to remove.
	Follows bool `json:"follows,omitempty"`

	// Prefer has the versions that Resolve chooses if it can. Old equals New for a package that
	// other hosts have kept.
	Prefer []Change `json:"prefer,omitempty"`
	// ReportKept asks for Answer.Kept.
	ReportKept bool `json:"report_kept,omitempty"`
}

// Answer is part of the result of a sub-task that has changed no package.
type Answer struct {
	Changes []Change `json:"changes,omitempty"`
	// Checksums are those of the files of Changes. Only Preview reports them.
	Checksums Checksums `json:"checksums,omitempty"`
	// Kept are the installed packages that the task could upgrade, and leaves as they are.
	Kept []Change `json:"kept,omitempty"`
	// Behind are the upgrades in Request.Prefer that the host needs and would not get.
	Behind []Change `json:"behind,omitempty"`
	// Made are the Request.Changes that the host already has.
	Made []Change `json:"made,omitempty"`
	// Held are the Request.Changes whose packages have a hold of apt-mark.
	Held []Change `json:"held,omitempty"`
	// Converged says that the installed packages alone show that there is nothing to do.
	Converged bool `json:"converged,omitempty"`
	// Unavailable says why Request.Changes cannot be downloaded.
	Unavailable string `json:"unavailable,omitempty"`
	// Skipped lists the repositories that dnf could not reach, so Changes may be incomplete.
	Skipped string `json:"skipped,omitempty"`
}

var storeName = lazyregexp.New(`^[A-Za-z0-9][A-Za-z0-9_-]{7,127}$`)

// ValidName reports whether a text can be Request.Store or Request.Lists.
func ValidName(name string) bool { return storeName.MatchString(name) }

// Encode returns the JSON of a Request or an Answer.
func Encode[T Request | Answer](message *T) string {
	text, _ := json.Marshal(message) // it has only strings and booleans
	return string(text)
}

// DecodeRequest reads and validates a request.
func DecodeRequest(text string) (*Request, error) {
	r := &Request{}
	if err := json.Unmarshal([]byte(text), r); err != nil {
		return nil, err
	}
	if !slices.Contains([]Step{Preview, Resolve, Install}, r.Step) {
		return nil, fmt.Errorf("the step %.100q is unknown", r.Step)
	}
	if !ValidName(r.Store) || !ValidName(r.Lists) {
		return nil, errors.New("the name of the store or the lists is invalid")
	}
	return r, errors.Join(Validate(r.Changes), Validate(r.Prefer))
}

// DecodeAnswer reads and validates the answer of a host.
func DecodeAnswer(text string) (*Answer, error) {
	a := &Answer{}
	if err := json.Unmarshal([]byte(text), a); err != nil {
		return nil, err
	}
	a.Unavailable = fmt.Sprintf("%.1000s", a.Unavailable)
	a.Skipped = fmt.Sprintf("%.500s", a.Skipped)
	return a, errors.Join(Validate(a.Changes), Validate(a.Kept), Validate(a.Behind), Validate(a.Made), Validate(a.Held))
}
