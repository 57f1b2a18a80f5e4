package template

import (
	"cmp"
	"errors"
	"net/url"
	"strconv"
	"strings"
	"time"

	"volant/controller/project/lang/trust"
	"volant/internal/py/value"
	"volant/internal/source"
)

// PythonURLLookup is the name under which Options.Lookups is asked for ansible-core's own url lookup.
const PythonURLLookup = "ansible.builtin.url"

// errDigest means that the server asked for Digest authentication, which only the Python lookup has.
var errDigest = errors.New("the server requests Digest authentication, which requires ansible-core")

// urlOptions returns the options of the url lookup. Those that the call omits come from
// variables, the environment or the [url_lookup] section, in that order.
func (l *LookupCall) urlOptions() (*LookupCall, error) {
	full := *l
	full.Opts = l.Opts.Clone()
	settings := l.Scope.e.opt.Settings
	for _, name := range []string{
		"force", "timeout", "http_agent", "force_basic_auth", "follow_redirects", "use_gssapi",
		"use_netrc", "unix_socket", "ca_path", "unredirected_headers", "ciphers",
	} {
		if settings == nil || l.Opts.Lookup(name) != nil {
			continue
		}
		v, origin, _, err := settings.Setting(l, name, "lookup", "url")
		if err != nil {
			return nil, err
		}
		switch t := v.(type) {
		case string:
			if l.Scope.mark && !strings.HasPrefix(origin, "var:") { // no host can change the configuration
				v = trust.Keep(t)
			}
		case []string:
			v = strings.Join(t, ",")
		}
		full.Opts.Set(name, v)
	}
	return &full, nil
}

// enabled returns an option that is a bool.
func (l *LookupCall) enabled(name string, dflt bool) bool {
	on, _ := l.flag(name, dflt) // flag accepts any value
	return on
}

// urlTimeout returns the option timeout, which is a number of seconds or its text.
func (l *LookupCall) urlTimeout() time.Duration {
	seconds, err := strconv.ParseFloat(strings.TrimSpace(value.Str(l.Opts.Lookup("timeout"))), 64)
	if err != nil {
		seconds = 10
	}
	return time.Duration(seconds * float64(time.Second))
}

// pythonOnly names what the call uses that only the Python lookup has, or returns "".
func (l *LookupCall) pythonOnly() string {
	switch {
	case l.enabled("use_gssapi", false):
		return "use_gssapi"
	case truth(l.C, l.Opts.Lookup("ciphers")):
		return "ciphers"
	case l.enabled("use_netrc", true) && !truth(l.C, l.Opts.Lookup("username")) && l.netrcMayApply():
		return ".netrc"
	}
	return ""
}

// netrcMayApply reports whether the netrc file may have an entry for one of the URLs.
func (l *LookupCall) netrcMayApply() bool {
	path, _ := inputs(l.Scope).getenv("NETRC")
	path = inputs(l.Scope).paths().unfrack(cmp.Or(path, "~/.netrc"), "")
	data, err := source.Read(l.Scope.ctx.Done(), path, maxFile)
	if err != nil { // ansible-core also ignores a file that it cannot read
		return false
	}
	text := string(data)
	for _, term := range l.Terms {
		u, err := url.Parse(value.Str(term))
		if err != nil || u.User != nil || u.Host == "" {
			continue
		}
		if strings.Contains(text, strings.ToLower(u.Hostname())) || strings.Contains(text, "default") {
			return true
		}
	}
	return false
}

// pythonURL returns ansible-core's url lookup; ok is false if there is no ansible-core.
func (l *LookupCall) pythonURL() (p *Lookup, ok bool) {
	if l.Scope.e.opt.Lookups == nil {
		return nil, false
	}
	return l.Scope.e.opt.Lookups(PythonURLLookup)
}
