package record

// VariantVariable is the environment variable in which a server passes a Variant, as JSON.
const VariantVariable = "VOLANT_VARIANT"

// Variant has the launch options with which a run may do something else on a host than a plain run
// of its job. Tags are separated by commas.
type Variant struct {
	Ref       string `json:"ref,omitempty"`
	Inventory string `json:"inventory,omitempty"`
	Tags      string `json:"tags,omitempty"`
	SkipTags  string `json:"skip_tags,omitempty"`
}

// IsZero reports whether the run is a plain one.
func (v Variant) IsZero() bool { return v == Variant{} }

// OtherHosts reports whether the run may have other hosts, or other variables for them, than its job.
func (v Variant) OtherHosts() bool { return v.Ref != "" || v.Inventory != "" }
