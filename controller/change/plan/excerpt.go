package plan

// WithoutInputs returns the file of a plan without the digests of its inputs, whose keys name all
// hosts of the inventory and their files. The result can be shown, but it is stale for any apply.
func WithoutInputs(file []byte) ([]byte, error) {
	p, err := Decode(file)
	if err != nil {
		return nil, err
	}
	p.Inputs.Hosts, p.Inputs.Files, p.payload = nil, nil, nil
	return p.Encode(), nil
}
