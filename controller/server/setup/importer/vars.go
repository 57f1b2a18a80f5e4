package importer

import (
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"math/big"
	"time"

	"volant/controller/project/lang/yaml"
	"volant/internal/py/value"
)

const (
	maxVariables = 4 << 20   // of one text
	maxValues    = 5_000_000 // of all texts, with what anchors repeat
)

// encrypted is a value that ansible-vault encrypted.
type encrypted struct{}

// varsOf returns the variables under a key. If they cannot be read, j is incomplete.
func (c *conversion) varsOf(j *job, o *object, key string) map[string]any {
	vars, err := c.variables(o.get(key))
	if err != nil {
		j.lack("Its variables were omitted: %s.", err)
	}
	for name, v := range vars {
		if v == "$encrypted$" { // the export hides the value, which may differ from others of that name
			vars[name] = "$encrypted$" + o.path
		}
	}
	return vars
}

// variables reads variables as both programs store them: a string of YAML or JSON.
func (c *conversion) variables(v any) (map[string]any, error) {
	var text []byte
	switch v := v.(type) {
	case nil:
		return map[string]any{}, nil
	case string:
		text = []byte(v)
	default:
		var err error
		if text, err = json.Marshal(v); err != nil {
			return nil, err
		}
	}
	if len(text) > maxVariables {
		return nil, errors.New("they are too long")
	}
	loaded, err := yaml.Load(text, yaml.Options{})
	if err != nil {
		return nil, errors.New("they are neither YAML nor JSON")
	}
	plain, err := c.plain(loaded, maxDepth)
	if err != nil {
		return nil, err
	}
	switch plain := plain.(type) {
	case nil:
		return map[string]any{}, nil
	case map[string]any:
		return plain, nil
	}
	return nil, errors.New("they are not a mapping of names to values")
}

// plain converts a value to the types that Go's encoders accept.
func (c *conversion) plain(v any, deep int) (any, error) {
	if c.values--; c.values < 0 || deep < 0 {
		return nil, errors.New("there are too many, or they are nested too deeply")
	}
	switch v := v.(type) {
	case *value.Dict:
		out := make(map[string]any, v.Len())
		for key, e := range v.All() {
			plain, err := c.plain(e, deep-1)
			if err != nil {
				return nil, err
			}
			name, ok := value.Text(key)
			if !ok {
				name = fmt.Sprint(key)
			}
			out[name] = plain
		}
		return out, nil
	case *value.List:
		out := make([]any, 0, v.Len())
		for _, e := range v.Items {
			plain, err := c.plain(e, deep-1)
			if err != nil {
				return nil, err
			}
			out = append(out, plain)
		}
		return out, nil
	case *value.Vault:
		return encrypted{}, nil
	case nil, bool, int, int64, string:
		return v, nil
	case float64:
		if math.IsNaN(v) || math.IsInf(v, 0) { // which JSON lacks
			return fmt.Sprint(v), nil
		}
		return v, nil
	case time.Time:
		return value.FormatTime(v, "T"), nil
	case *big.Int:
		return v.String(), nil
	}
	if text, ok := value.Text(v); ok {
		return text, nil
	}
	return fmt.Sprint(v), nil
}
