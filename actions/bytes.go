package actions

import (
	"fmt"

	"volant/internal/py/value"
)

// Sendable returns an error if the arguments of a module contain bytes, such as a !!binary
// value. Modules receive JSON, which has no form for them.
func Sendable(module string, args *value.Dict) error {
	if !holdsBytes(args, 0) {
		return nil
	}
	return fmt.Errorf("Failed to serialize arguments for the %s module: "+ //nolint:staticcheck // ansible-core's text
		"Object of type 'bytes' is not JSON serializable by the 'module_legacy_c2m' profile.", value.Repr(module))
}

func holdsBytes(v any, depth int) bool {
	if depth > value.MaxDepth {
		return false
	}
	switch v := v.(type) {
	case []byte:
		return true
	case *value.List:
		for _, e := range v.Items {
			if holdsBytes(e, depth+1) {
				return true
			}
		}
	case *value.Dict:
		for k, e := range v.All() {
			if holdsBytes(k, depth+1) || holdsBytes(e, depth+1) {
				return true
			}
		}
	}
	return false
}

// decoded returns args with the named arguments as text where they are bytes.
func decoded(args *value.Dict, names []string) *value.Dict {
	for _, name := range names {
		if b, ok := args.Lookup(name).([]byte); ok {
			args = args.Clone()
			args.Set(name, string(b))
		}
	}
	return args
}
