package template

import (
	"encoding/hex"
	"strconv"
	"strings"
	"unicode"

	"volant/controller/project/lang/jinja"
	"volant/internal/lazyregexp"
	"volant/internal/py/value"
)

var urlFilters = map[string]*jinja.Plugin{
	"urldecode": markup(def("unquote_plus(string, encoding='utf-8', errors='replace')", urldecode)),
	"urlsplit":  def("split_url(value, query='', alias='urlsplit')", urlsplitFilter),
}

func urldecode(_ *jinja.Context, a []any) (any, error) {
	in, ok := value.Text(a[0])
	if !ok {
		return nil, notReplaceable(a[0])
	}
	in = strings.ReplaceAll(in, "+", " ")
	// Python builds a new string only if the text has a percent sign, so other markup stays markup.
	if _, isMarkup := a[0].(value.Markup); isMarkup && !strings.Contains(in, "%") {
		return value.Markup(in), nil
	}
	return urlEscapes.ReplaceAllStringFunc(in, func(escapes string) string {
		data, _ := hex.DecodeString(strings.ReplaceAll(escapes, "%", ""))
		return strings.ToValidUTF8(string(data), "\uFFFD")
	}), nil
}

var urlEscapes = lazyregexp.New(`(%[0-9A-Fa-f]{2})+`)

// splitURL are the parts of Python's urlsplit.
type splitURL struct{ scheme, netloc, path, query, fragment string }

const schemeChars = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789+-."

func parseURL(u string) (splitURL, error) {
	var out splitURL
	u = strings.TrimLeftFunc(u, func(r rune) bool { return r <= ' ' })
	u = strings.NewReplacer("\t", "", "\r", "", "\n", "").Replace(u)
	if i := strings.IndexByte(u, ':'); i > 0 && u[0] < 128 && unicode.IsLetter(rune(u[0])) && strings.Trim(u[:i], schemeChars) == "" {
		out.scheme, u = strings.ToLower(u[:i]), u[i+1:]
	}
	if strings.HasPrefix(u, "//") {
		u = u[2:]
		i := strings.IndexAny(u, "/?#")
		if i < 0 {
			i = len(u)
		}
		out.netloc, u = u[:i], u[i:]
		if strings.Contains(out.netloc, "[") != strings.Contains(out.netloc, "]") {
			return out, value.ValueErrorf("Invalid IPv6 URL")
		}
	}
	if i := strings.IndexByte(u, '#'); i >= 0 {
		u, out.fragment = u[:i], u[i+1:]
	}
	if i := strings.IndexByte(u, '?'); i >= 0 {
		u, out.query = u[:i], u[i+1:]
	}
	out.path = u
	return out, nil
}

func (u splitURL) userInfo() (user, password any, host string) {
	i := strings.LastIndexByte(u.netloc, '@')
	if i < 0 {
		return nil, nil, u.netloc
	}
	name, pass, ok := strings.Cut(u.netloc[:i], ":")
	if ok {
		return name, pass, u.netloc[i+1:]
	}
	return name, nil, u.netloc[i+1:]
}

func (u splitURL) hostPort() (host, port any, err error) {
	_, _, info := u.userInfo()
	var h, p string
	if i := strings.IndexByte(info, '['); i >= 0 {
		inner, after, _ := strings.Cut(info[i+1:], "]")
		h = inner
		_, p, _ = strings.Cut(after, ":")
	} else {
		h, p, _ = strings.Cut(info, ":")
	}
	if h != "" {
		addr, zone, ok := strings.Cut(h, "%")
		h = strings.ToLower(addr)
		if ok {
			h += "%" + zone
		}
		host = h
	}
	if p == "" {
		return host, nil, nil
	}
	if strings.Trim(p, "0123456789") != "" {
		return host, nil, value.ValueErrorf("Port could not be cast to integer value as %s", value.Repr(p))
	}
	n, err := strconv.ParseInt(p, 10, 64)
	if err != nil || n > 65535 {
		return host, nil, value.ValueErrorf("Port out of range 0-65535")
	}
	return host, n, nil
}

// urlDecoder is the method that ansible-core lists among the parts of a URL that is not text.
type urlDecoder splitURL

func (urlDecoder) TypeName() string { return "method" }

func (u urlDecoder) Text() string {
	parts := value.NamedTuple("SplitResultBytes", "scheme netloc path query fragment",
		[]byte(u.scheme), []byte(u.netloc), []byte(u.path), []byte(u.query), []byte(u.fragment))
	return "<bound method _ResultMixinBytes.decode of " + value.Repr(parts) + ">"
}

func urlsplitFilter(_ *jinja.Context, a []any) (any, error) {
	in, text := value.Text(a[0])
	data, isBytes := a[0].([]byte)
	switch {
	case isBytes:
		in = string(data)
	case !text && !value.Hashable(a[0]):
		return nil, value.TypeErrorf("unhashable type: '%s'", lazyName(value.Unhashable(a[0])))
	case !text && value.Truth(a[0]): // what is empty gives the parts of no bytes
		return nil, noAttribute(a[0], "decode")
	}
	u, err := parseURL(in)
	if err != nil {
		return nil, err
	}
	host, port, err := u.hostPort()
	if err != nil {
		return nil, err
	}
	user, pass, _ := u.userInfo()
	out := value.DictOf("fragment", u.fragment, "hostname", host, "netloc", u.netloc, "password", pass, "path", u.path,
		"port", port, "query", u.query, "scheme", u.scheme, "username", user)
	if !text {
		parts := out
		out = value.DictOf("decode", urlDecoder(u))
		for name, v := range parts.All() {
			if s, ok := v.(string); ok {
				v = []byte(s)
			}
			out.Set(name, v)
		}
	}
	part, _ := value.Text(a[1])
	if part == "" {
		return out, nil
	}
	v, ok := out.Get(part)
	if !ok {
		alias, _ := value.Text(a[2])
		return nil, value.ValueErrorf("%s: unknown URL component: %s", alias, part)
	}
	return v, nil
}
