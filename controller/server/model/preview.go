package model

// Previewed binds a request to the check whose findings its requester has seen. The run starts only
// while that check still predicts it.
type Previewed struct {
	Check string `json:"check" doc:"The ID of the check run"`
	Kept  bool   `json:"kept,omitempty" doc:"The requester chose the revision of the check, although the project had changed"`
}

// Binding is what a requester says about the preview that a request follows. The zero value stands
// for no preview.
type Binding struct {
	Shown string // the token of the preview
	Check string // the ID of a check run, in place of a token
	Keep  bool   // run the revision of the check, even if the project has changed since
}

// KeepsPreviewed reports whether the run has the content of its check instead of the project's.
func (o Options) KeepsPreviewed() bool { return o.Previewed != nil && o.Previewed.Kept }

// Mismatch says why a check does not predict a run. The values are part of the API.
type Mismatch string

// The mismatches.
const (
	MismatchNoCheck       Mismatch = "no_check"
	MismatchProject       Mismatch = "project"
	MismatchValues        Mismatch = "values"
	MismatchSecretAnswers Mismatch = "secret_answers"
	MismatchOptions       Mismatch = "options"
	MismatchHosts         Mismatch = "hosts"
	MismatchRevisions     Mismatch = "revisions"
	MismatchInventory     Mismatch = "inventory"
	MismatchSecret        Mismatch = "secret"
	MismatchIncomplete    Mismatch = "incomplete"
	MismatchUnlisted      Mismatch = "unlisted"
)

// Text returns the mismatch as a sentence.
func (m Mismatch) Text() string {
	switch m {
	case MismatchNoCheck:
		return "No check has previewed this run."
	case MismatchProject:
		return "The project has changed since the preview."
	case MismatchValues:
		return "The preview had other prompt values."
	case MismatchSecretAnswers:
		return "The preview had other values for the secret prompts."
	case MismatchOptions:
		return "The preview had other options."
	case MismatchHosts:
		return "The preview had other hosts."
	case MismatchRevisions:
		return "The job's revisions or hosts have changed since the preview."
	case MismatchInventory:
		return "The inventory has changed since the preview."
	case MismatchSecret:
		return "A secret of the job has changed since the preview."
	case MismatchIncomplete:
		return "The preview has no result."
	case MismatchUnlisted:
		return "The hosts cannot be listed, so they cannot be compared with the preview."
	}
	return ""
}

// PreviewError refuses a request that would not do what its preview showed. It is a ConflictError.
type PreviewError struct {
	Mismatch Mismatch
	// Check is the run that made the prediction, or "" if the preview had none.
	Check string
	// Keepable says with MismatchProject that the request can be repeated with Binding.Keep.
	Keepable bool
}

// TextAfter is Text for a refusal. check is the run that made the prediction. If it is "", the
// requester has seen only the request, and the text does not speak of a preview.
func (m Mismatch) TextAfter(check string) string {
	switch {
	case check != "":
	case m == MismatchProject:
		return "The project has changed since the request was shown."
	case m == MismatchRevisions:
		return "The job's revisions or hosts have changed since the request was shown."
	case m == MismatchValues:
		return "The request was shown with other prompt values."
	case m == MismatchOptions:
		return "The request was shown with other options."
	case m == MismatchHosts:
		return "The request was shown with other hosts."
	}
	return m.Text()
}

// Error implements error.
func (e *PreviewError) Error() string {
	text := e.Mismatch.TextAfter(e.Check) + " Nothing was run. "
	switch {
	case e.Keepable:
		return text + "Choose between the previewed revision and a new preview."
	case e.Check == "":
		return text + "Review the request again."
	case e.Mismatch == MismatchProject:
		return text + "The previewed revision is not available. Preview the run again."
	}
	return text + "Preview the run again."
}

// Unwrap returns the ConflictError.
func (e *PreviewError) Unwrap() error { return Conflict(e.Error()) }
