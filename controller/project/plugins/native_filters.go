package plugins

import (
	"errors"
	"strconv"

	"volant/controller/project/lang/ipaddr"
	"volant/controller/project/lang/jinja"
	"volant/internal/py/value"
)

// nativeFilter computes a filter of a collection without Python.
type nativeFilter struct {
	// call gets the positional arguments. Its error is the reason to run the Python plugin instead.
	call func(c *jinja.Context, args []any) (any, error)
	// sources are the Python modules that decide the result, besides the plugin's own.
	sources []string
}

var addressSources = []string{
	utilsPlugins + "plugin_utils.base.ipaddr_utils", utilsPlugins + "module_utils.common.argspec_validate",
	"netaddr", "netaddr.ip", "netaddr.ip.sets", "netaddr.strategy.ipv4", "netaddr.strategy.ipv6",
}

var nativeFilters = map[string]nativeFilter{
	"ansible.utils.ipaddr":   {addressFilter(0), addressSources},
	"ansible.utils.ipv4":     {addressFilter(4), addressSources},
	"ansible.utils.ipv6":     {addressFilter(6), addressSources},
	"ansible.utils.ipwrap":   {wrapFilter, addressSources},
	"community.general.dict": {dictFilter, nil},
}

var errArguments = errors.New("arguments of another type or number")

// readText renders an argument or item that must be a string.
func readText(c *jinja.Context, v any) (string, error) {
	v, err := c.Read(v)
	_, markup := v.(value.Markup)
	if text, ok := value.Text(v); ok && !markup && err == nil {
		return text, nil
	}
	return "", errArguments
}

// eachText applies f to a string, or to each string of a list.
func eachText(c *jinja.Context, v any, f func(text string, inList bool) (any, error)) (any, error) {
	list, inList := v.(*value.List)
	if !inList {
		list = value.ListOf(v)
	}
	out := value.ListOf()
	for _, item := range list.Items {
		text, err := readText(c, item)
		if err == nil {
			item, err = f(text, inList)
		}
		if err != nil || !inList {
			return item, err
		}
		if value.Truth(item) {
			out.Items = append(out.Items, item)
		}
	}
	return out, nil
}

func addressFilter(version int) func(*jinja.Context, []any) (any, error) {
	return func(c *jinja.Context, args []any) (any, error) {
		var query string
		var err error
		if len(args) > 2 {
			return nil, errArguments
		}
		if len(args) == 2 {
			if n, ok := args[1].(int64); ok {
				query = strconv.FormatInt(n, 10)
			} else if query, err = readText(c, args[1]); err != nil {
				return nil, err
			}
		}
		return eachText(c, args[0], func(text string, _ bool) (any, error) { return ipaddr.Query(text, query, version) })
	}
}

func wrapFilter(c *jinja.Context, args []any) (any, error) {
	if len(args) != 1 {
		return nil, errArguments
	}
	return eachText(c, args[0], ipaddr.Wrap)
}

func dictFilter(c *jinja.Context, args []any) (any, error) {
	pairs, ok := readItems(c, args[0])
	if !ok || len(args) != 1 {
		return nil, errArguments
	}
	out := value.NewDict(len(pairs))
	for _, item := range pairs {
		pair, ok := readItems(c, item)
		if !ok || len(pair) != 2 {
			return nil, errArguments
		}
		switch pair[0].(type) {
		case string, int64:
			out.Set(pair[0], pair[1])
		default:
			return nil, errArguments
		}
	}
	return out, nil
}

// readItems renders the items of a list or tuple. ok is false for other types, and if an item is undefined.
func readItems(c *jinja.Context, v any) (out []any, ok bool) {
	items, ok := v.(value.Tuple)
	if list, isList := v.(*value.List); isList {
		items, ok = list.Items, true
	}
	for _, item := range items {
		item, err := c.Read(item)
		if _, undefined := item.(*value.Undefined); undefined || err != nil {
			return nil, false
		}
		if t, isText := item.(*value.Template); isText {
			item = t.Text
		}
		out = append(out, item)
	}
	return out, ok
}
