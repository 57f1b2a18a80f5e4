package model

// Rollback makes a request apply and release the revision of an earlier release again.
type Rollback struct {
	Release  int64              `json:"release" doc:"The request that released the revision before"`
	Revision string             `json:"revision" doc:"The ID of the revision"`
	Replaces []ReplacedRevision `json:"replaces,omitempty" doc:"The revisions that are rejected when the rollback starts"`
}

// ReplacedRevision is a revision that a rollback takes off the hosts.
type ReplacedRevision struct {
	ID      string  `json:"id"`
	Content Content `json:"content"`
}
