package plugins

import (
	"encoding/base64"
	"errors"
	"fmt"
	"math"
	"math/big"
	"strings"
	"time"

	"volant/controller/project/lang/trust"
	"volant/internal/py/value"
)

// maxDepth bounds how deep values are nested.
const maxDepth = 200

// tag is the key of an object that stands for a value that JSON lacks.
const tag = "~"

// errType is a value that cannot travel as it is.
type errType struct{ name string }

func (e *errType) Error() string {
	return "a value of type " + e.name + " cannot be passed to a Python plugin"
}

var errDeep = errors.New("the value is nested too deeply for a Python plugin")

func tagged(kind string, v any) *value.Dict {
	d := value.NewDict(2)
	d.Set(tag, kind)
	d.Set("v", v)
	return d
}

// codec says how values travel. Text of templates is plain text, and what comes
// back is data, but where variables are carried as they were written (raw).
type codec struct {
	raw   bool
	view  *view     // of the call that the values belong to; may be nil
	later bool      // the caller decodes the answer
	vault Decrypter // opens the encrypted strings that come back; may be nil
}

// encode is codec.encode of rendered values.
func encode(v any, depth int) (any, error) { return codec{}.encode(v, depth) }

// decode is codec.decode of data: its text is never a template.
func decode(v any, depth int) (any, error) { return codec{}.decode(v, depth) }

// encode makes of a value what the helper's decode reads. Undefined values
// become what Python plugins see of them.
func (c codec) encode(v any, depth int) (any, error) {
	if depth > maxDepth {
		return nil, errDeep
	}
	if c.view != nil {
		if out, ok, err := c.view.special(c, v, depth); ok {
			return out, err
		}
	}
	switch v := v.(type) {
	case *value.Template:
		if c.raw {
			return tagged("template", v.Text), nil
		}
		return v.Text, nil
	case *value.Vault:
		if c.raw {
			return tagged("vault", v.Ciphertext), nil
		}
		return nil, errors.New("an encrypted value cannot be passed to a Python plugin")
	case value.Markup:
		return string(v), nil
	case float64:
		if math.IsNaN(v) || math.IsInf(v, 0) {
			return tagged("float", value.Str(v)), nil
		}
	case []byte:
		return tagged("bytes", base64.StdEncoding.EncodeToString(v)), nil
	case time.Time:
		return tagged("datetime", value.FormatTime(v, "T")+zoneSuffix(v)), nil
	case value.Date, value.TimeOfDay:
		return tagged(value.TypeName(v), value.Str(v)), nil
	case value.Delta:
		return tagged("timedelta", int64(v)), nil
	case value.Zone:
		return tagged("timezone", int64(v.Offset)), nil
	case *value.Undefined:
		return tagged("undefined", v.Hint), nil
	case *value.List:
		return c.encodeItems(v.Items, depth)
	case value.Tuple:
		items, err := c.encodeItems(v, depth)
		return tagged("tuple", items), err
	case *value.Set:
		items, err := c.encodeItems(v.Items(), depth)
		return tagged("set", items), err
	case *value.Dict:
		return c.encodeDict(v, depth)
	case nil, bool, int64, *big.Int, string:
	default:
		return nil, &errType{value.TypeName(v)}
	}
	return v, nil
}

func (c codec) encodeItems(items []any, depth int) (*value.List, error) {
	out := &value.List{Items: make([]any, len(items))}
	for i, v := range items {
		e, err := c.encode(v, depth+1)
		if err != nil {
			return nil, err
		}
		out.Items[i] = e
	}
	return out, nil
}

func (c codec) encodeDict(d *value.Dict, depth int) (any, error) {
	return c.encodeEntries(d, codec{view: c.view}, depth)
}

// encodeNamed encodes the named arguments of a call. Their names carry no tags.
func (c codec) encodeNamed(d *value.Dict) (any, error) { return c.encodeEntries(d, codec{}, 0) }

// encodeEntries encodes d as an object if all its keys are plain strings, and as pairs otherwise.
func (c codec) encodeEntries(d *value.Dict, ofKeys codec, depth int) (any, error) {
	plain := !d.Has(tag)
	keys := make([]any, 0, d.Len())
	for k := range d.All() {
		if text, ok := value.Text(k); ok {
			k = text
		}
		key, err := ofKeys.encode(k, depth+1)
		if err != nil {
			return nil, err
		}
		_, isText := key.(string)
		plain, keys = plain && isText, append(keys, key)
	}
	out, pairs := value.NewDict(d.Len()), &value.List{}
	for i, key := range keys {
		_, v := d.At(i)
		e, err := c.encode(v, depth+1)
		if err != nil {
			return nil, err
		}
		if plain {
			out.Set(key, e)
		} else {
			pairs.Items = append(pairs.Items, value.ListOf(key, e))
		}
	}
	if plain {
		return out, nil
	}
	return tagged("dict", pairs), nil
}

// decode makes a value of what the helper sent.
func (c codec) decode(v any, depth int) (any, error) {
	if depth > maxDepth {
		return nil, errDeep
	}
	switch v := v.(type) {
	case *value.List:
		items, err := c.decodeItems(v.Items, depth)
		return &value.List{Items: items}, err
	case *value.Dict:
		kind, isTagged := v.Get(tag)
		if !isTagged {
			out := value.NewDict(v.Len())
			for k, e := range v.All() {
				d, err := c.decode(e, depth+1)
				if err != nil {
					return nil, err
				}
				out.Set(k, d)
			}
			return out, nil
		}
		name, _ := value.Text(kind)
		if c.view != nil {
			if out, ok, err := c.view.returned(name, v); ok {
				return out, err
			}
		}
		return c.decodeTagged(name, v.Lookup("v"), depth)
	}
	return v, nil
}

func (c codec) decodeItems(items []any, depth int) ([]any, error) {
	out := make([]any, len(items))
	for i, v := range items {
		d, err := c.decode(v, depth+1)
		if err != nil {
			return nil, err
		}
		out[i] = d
	}
	return out, nil
}

func (c codec) decodeTagged(kind string, v any, depth int) (any, error) {
	if c.raw && (kind == "template" || kind == "vault") {
		return c.written(kind, v)
	}
	if list, ok := v.(*value.List); ok {
		if kind == "dict" {
			return c.decodePairs(list, depth)
		}
		items, err := c.decodeItems(list.Items, depth)
		switch {
		case err != nil:
			return nil, err
		case kind == "tuple":
			return value.Tuple(items), nil
		case kind == "set":
			return value.SetOf(items...), nil
		}
	}
	text, _ := value.Text(v)
	switch kind {
	case "bytes":
		return base64.StdEncoding.DecodeString(text)
	case "undefined":
		return &value.Undefined{Hint: text}, nil
	case "datetime":
		iso, zone, named := strings.Cut(text, " ")
		parsed, err := value.ParseTime(time.Time{}, iso)
		if t, ok := parsed.(time.Time); ok && named {
			name, repr, _ := strings.Cut(zone, "\n")
			return t.In(value.Zone{Offset: value.ZoneOf(t).Offset, Name: name, Repr: repr}.Location()), nil
		}
		return parsed, err
	case "date":
		return value.ParseTime(value.Date{}, text)
	case "time":
		return value.ParseTime(value.TimeOfDay{}, text)
	case "timedelta":
		if micros, ok := v.(int64); ok {
			return value.Delta(micros), nil
		}
	case "timezone":
		if offset, ok := v.(int64); ok {
			return value.Zone{Offset: int(offset)}, nil
		}
	}
	return nil, fmt.Errorf("the helper sent a value of unknown kind %q", kind)
}

func (c codec) decodePairs(list *value.List, depth int) (any, error) {
	out := value.NewDict(list.Len())
	for _, p := range list.Items {
		pair, ok := p.(*value.List)
		if !ok || pair.Len() != 2 {
			return nil, errors.New("the helper sent a dict with an entry that is not a pair")
		}
		items, err := c.decodeItems(pair.Items, depth)
		if err != nil {
			return nil, err
		}
		if key, ok := items[0].(*value.Template); ok {
			items[0] = key.Text
		}
		if !value.Hashable(items[0]) {
			return nil, errors.New("the helper sent a dict with an invalid key")
		}
		out.Set(items[0], items[1])
	}
	return out, nil
}

// zoneSuffix is a space and the name of t's zone, if it has one. The representation of a library's
// zone follows on a second line.
func zoneSuffix(t time.Time) string {
	zone := value.ZoneOf(t)
	switch {
	case zone.Repr != "":
		return " " + zone.Name + "\n" + zone.Repr
	case zone.Name != "" && !value.IsNaive(t):
		return " " + zone.Name
	}
	return ""
}

// written makes a template or an encrypted string of what the helper sent.
func (c codec) written(kind string, v any) (any, error) {
	if kind == "vault" {
		text, ok := value.Text(v)
		if !ok {
			return nil, errors.New("the helper sent an encrypted value without text")
		}
		out := &value.Vault{Ciphertext: text}
		if c.vault != nil {
			out.Decrypt = func() (string, error) { return c.vault.DecryptString(text, value.Pos{}) }
		}
		return out, nil
	}
	list, ok := v.(*value.List)
	if !ok || list.Len() != 4 {
		return nil, errors.New("the helper sent an invalid template")
	}
	text, _ := value.Text(list.Items[0])
	file, _ := value.Text(list.Items[1])
	line, _ := value.ToInt(list.Items[2])
	column, _ := value.ToInt(list.Items[3])
	return value.NewTemplate(trust.LoadSource(text), value.Pos{File: file, Line: int(line), Column: int(column)}), nil
}
