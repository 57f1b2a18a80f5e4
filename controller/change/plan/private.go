package plan

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"

	"filippo.io/age"
)

// Bounds of the private diffs of a plan, in bytes: their text, and their JSON with its escapes.
const (
	maxPrivate     = 4 << 20
	maxPrivateJSON = 8 * maxPrivate
)

// privateDiffs is the plain text of Plan.Private.
type privateDiffs struct {
	Run   string         `json:"run"`   // so that it cannot be copied into another plan
	Diffs map[int]string `json:"diffs"` // by place in Report.Entries
}

// SealPrivate moves the PrivateDiff of each entry into p.Private, encrypted to an age recipient.
// It must come before Encode and Digest.
func (p *Plan) SealPrivate(recipient string) error {
	to, err := age.ParseX25519Recipient(recipient)
	if err != nil {
		return fmt.Errorf("encrypting the private diffs: %w", err)
	}
	plain, size := privateDiffs{Run: p.Report.Run, Diffs: map[int]string{}}, 0
	for i := range p.Report.Entries {
		e := &p.Report.Entries[i]
		size += len(e.PrivateDiff)
		if e.PrivateDiff != "" && size <= maxPrivate {
			plain.Diffs[i] = e.PrivateDiff
		}
		e.PrivateDiff = ""
	}
	if size == 0 {
		return nil
	}
	var sealed bytes.Buffer
	w, err := age.Encrypt(&sealed, to)
	if err == nil {
		err = errors.Join(json.NewEncoder(w).Encode(plain), w.Close())
	}
	if err != nil {
		return fmt.Errorf("encrypting the private diffs: %w", err)
	}
	p.Private = sealed.Bytes()
	return nil
}

// OpenPrivate returns a copy of the report in which the private diffs are ordinary ones. run is the ID of the
// record that has the plan.
func (p *Plan) OpenPrivate(identity age.Identity, run string) (*Report, error) {
	r, err := age.Decrypt(bytes.NewReader(p.Private), identity)
	if err != nil {
		return nil, fmt.Errorf("decrypting the private diffs: %w", err)
	}
	var plain privateDiffs
	err = json.NewDecoder(io.LimitReader(r, maxPrivateJSON)).Decode(&plain)
	if err != nil || plain.Run != run { // the error may quote the text
		return nil, errors.New("the private diffs are damaged or belong to another plan")
	}
	return p.Report.withDiffs(func(i int) string { return plain.Diffs[i] }, privateShown), nil
}

// WithPrivateDiffs returns a copy of a new report in which the private diffs are ordinary ones.
func (r *Report) WithPrivateDiffs() *Report {
	return r.withDiffs(func(i int) string { return r.Entries[i].PrivateDiff }, privateNotSaved)
}

// withDiffs returns a copy of the report in which each entry that diff has a text for shows it.
func (r *Report) withDiffs(diff func(entry int) string, shown Withheld) *Report {
	report := *r
	report.Entries = slices.Clone(report.Entries)
	for i := range report.Entries {
		if text := diff(i); text != "" {
			e := &report.Entries[i]
			e.Diff = text
			if e.HidesPrivate() {
				e.Withheld = shown
			}
		}
	}
	return &report
}
