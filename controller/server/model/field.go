package model

// FieldError is an error about one input. Pages show it at that field of the form.
type FieldError struct {
	Field string // the name of the form field, such as limit or prompt.version
	Err   error
}

// AtField returns err as an error about a field, or nil if err is nil.
func AtField(field string, err error) error {
	if err == nil {
		return nil
	}
	return &FieldError{field, err}
}

// Error implements error.
func (e *FieldError) Error() string { return e.Err.Error() }

// Unwrap returns the error without its field.
func (e *FieldError) Unwrap() error { return e.Err }
