package store

import (
	"context"
	"encoding/json"
	"slices"

	"volant/controller/server/model"
)

// storedSpec is the column spec of requests.
type storedSpec struct {
	model.RunSpec
	// HostVariables makes servers of 0.4.0 leave the request to others, because their
	// volant.enrolled lacks the variables of hosts. It is not part of the spec, so no digest
	// depends on it.
	HostVariables bool `json:"host_variables,omitempty"`
}

func (tx *Tx) encodeSpec(ctx context.Context, s model.RunSpec) (string, error) {
	const enrolled = "volant.enrolled"
	usesEnrolled := s.Options.Inventory == enrolled || (s.Definition != nil && slices.Contains(s.Definition.Inventories, enrolled))
	if !usesEnrolled {
		return s.Encode(), nil
	}
	hasVariables, err := selectValue[bool](ctx, tx.Reader,
		"SELECT EXISTS (SELECT 1 FROM caller_vars WHERE vars <> '{}') OR EXISTS (SELECT 1 FROM enrolments WHERE vars <> '{}')")
	if err != nil || !hasVariables {
		return s.Encode(), err
	}
	text, err := json.Marshal(storedSpec{s, true})
	return string(text), err
}
