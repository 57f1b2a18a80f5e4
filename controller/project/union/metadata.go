package union

import (
	"errors"
	"fmt"
	"os"

	"go.yaml.in/yaml/v4"
)

// serializationProfile returns the profile that a module's METADATA names; "" for "legacy", the default.
func serializationProfile(file string) (string, error) {
	src, err := os.ReadFile(file) //nolint:gosec // the module
	if err != nil {
		return "", fmt.Errorf("reading %s: %w", file, err)
	}
	var text []token
	for _, statement := range statements(src) {
		if !startsWith(statement, "METADATA", "=") {
			continue
		}
		if text != nil {
			return "", errors.New("the module assigns METADATA more than once")
		}
		text = statement[2:]
	}
	if text == nil {
		return "", nil
	}
	var m struct {
		Version int    `yaml:"schema_version"`
		Profile string `yaml:"serialization_profile"`
	}
	switch {
	case len(text) != 1 || !text[0].literal || yaml.Unmarshal([]byte(text[0].text), &m) != nil:
		return "", errors.New("the module's METADATA must be a string literal with a YAML mapping")
	case m.Version != 1 || m.Profile == "":
		return "", errors.New("the module's METADATA must have schema_version 1 and a serialization_profile")
	case m.Profile == "legacy":
		return "", nil
	}
	return m.Profile, nil
}
