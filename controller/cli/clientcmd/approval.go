package clientcmd

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"time"

	"volant/controller/change/plan"
	"volant/controller/server/model"
	"volant/internal/hostrange"
)

// approval is what the page of a request shows besides its plan.
type approval struct {
	Parameters []struct{ Label, Value string }
	Answers    map[string]json.RawMessage
	Approver   string `json:"approved_by"`
	Run        string `json:"run_id"`
	PlanNotice string `json:"plan_notice"`
	Warnings   []string
	Content    model.Content
	Rollback   model.Rollback
	Review     struct {
		Scope, Outdated string
		Hosts           []string
		HostsError      string    `json:"hosts_error"`
		Subject         string    `json:"commit_subject"`
		Author          string    `json:"commit_author"`
		Expires         time.Time `json:"expires_at"`
		Preview         preview
		WindowsClosed   bool `json:"windows_closed"`

		NotUndoable []plan.Irreversible `json:"not_undoable"`
		NoUndoData  []plan.Irreversible `json:"no_undo_data"` // without tasks
		WavesError  string              `json:"waves_error"`
		Waves       []struct {
			Name, Team string
			Hosts      []string
		}
	}
}

// overview lists who asks for what, and on which hosts.
func (q *request) overview() *details {
	d, review := &details{}, &q.Review
	d.add("Requested by", q.Initiator, localTime(q.Requested))
	d.add("Reason", q.Reason)
	d.add("Approved by", q.Approver)
	d.add("Run", q.Run)
	for _, name := range slices.Sorted(maps.Keys(q.Answers)) {
		d.add("Prompt "+name, string(q.Answers[name]))
	}
	if review.HostsError != "" {
		d.add("Hosts", "The hosts are unknown. "+review.HostsError)
	} else if review.Hosts != nil {
		d.add("Hosts", cmp.Or(hostrange.Join(review.Hosts), "No host matches."))
	}
	d.add("Commit subject", review.Subject)
	d.add("Commit author", review.Author)
	for _, p := range q.Parameters {
		d.add(p.Label, p.Value)
	}
	for i, wave := range review.Waves {
		d.add(fmt.Sprint("Stage ", i+1), wave.Name+": "+cmp.Or(wave.Team, hostrange.Join(wave.Hosts)))
	}
	review.Preview.addTo(d)
	if !review.Expires.IsZero() {
		d.add("Expires", localTime(review.Expires))
	}
	return d
}

// cautions lists what an approver must not miss.
func (q *request) cautions() *details {
	d, review := &details{}, &q.Review
	for _, t := range review.NotUndoable {
		d.add("Cannot be undone", fmt.Sprintf("%s, on %s: %s", t.Task, someHosts(t.Hosts), t.Reason))
	}
	for _, t := range review.NoUndoData {
		d.add("No undo data", someHosts(t.Hosts)+": "+t.Reason)
	}
	for _, l := range q.Rollback.Leftovers {
		d.add("May stay in place", l.Kind+" "+l.Name)
	}
	for _, text := range slices.Concat(q.Warnings, []string{q.PlanNotice, review.WavesError, review.Outdated}) {
		d.add("Warning", text)
	}
	if review.WindowsClosed {
		d.add("Warning", "The job's maintenance windows are closed. Once approved, the run waits for the next window.")
	}
	return d
}
