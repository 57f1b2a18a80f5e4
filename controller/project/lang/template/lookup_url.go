package template

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strings"
	"syscall"

	"volant/controller/project/compat"
	"volant/internal/lazyregexp"
	"volant/internal/py"
	"volant/internal/py/value"
)

var urlLookups = map[string]*Lookup{"url": {Run: urlLookup}}

func urlLookup(call *LookupCall) ([]any, error) {
	l, err := call.urlOptions()
	if err != nil {
		return nil, err
	}
	pass, err := l.text("password", "")
	if err != nil {
		return nil, err
	}
	masker(l.C).DiscoverPassword(pass)
	if feature := l.pythonOnly(); feature != "" {
		if python, ok := l.pythonURL(); ok {
			return python.Run(call)
		}
		l.Scope.warn("The url lookup ignores "+feature+" because ansible-core is not installed.", nil, "Run `volant setup`.")
	}
	out, err := l.fetchURLs()
	if errors.Is(err, errDigest) {
		if python, ok := l.pythonURL(); ok {
			return python.Run(call)
		}
	}
	return out, err
}

func (l *LookupCall) fetchURLs() ([]any, error) {
	client, err := l.httpClient()
	if err != nil {
		return nil, err
	}
	split, err := l.flag("split_lines", true)
	if err != nil {
		return nil, err
	}
	var out []any
	for _, term := range l.Terms {
		u := value.Str(term)
		body, err := l.fetchURL(client, u)
		if err != nil {
			return nil, err
		}
		if !split {
			out = append(out, string(body))
			continue
		}
		for _, line := range py.SplitByteLines(string(body)) {
			out = append(out, line)
		}
	}
	return out, nil
}

func (l *LookupCall) httpClient() (*http.Client, error) {
	verify, err := l.flag("validate_certs", true)
	if err != nil {
		return nil, err
	}
	proxy, err := l.flag("use_proxy", true)
	if err != nil {
		return nil, err
	}
	tr := &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: !verify}} //nolint:gosec // the operator asked for it
	if proxy {
		tr.Proxy = http.ProxyFromEnvironment
	}
	if ca, ok := value.Text(l.Opts.Lookup("ca_path")); ok && ca != "" {
		if err := l.Scope.MayRead(l.what(), ca); err != nil {
			return nil, err
		}
		pem, err := os.ReadFile(ca)
		if err != nil {
			return nil, osError(err, ca)
		}
		tr.TLSClientConfig.RootCAs = x509.NewCertPool()
		tr.TLSClientConfig.RootCAs.AppendCertsFromPEM(pem)
	}
	if sock, ok := value.Text(l.Opts.Lookup("unix_socket")); ok && sock != "" {
		if err := l.Scope.MayRead(l.what(), sock); err != nil {
			return nil, err
		}
		tr.DialContext = func(ctx context.Context, _, _ string) (net.Conn, error) {
			return (&net.Dialer{}).DialContext(ctx, "unix", sock)
		}
	}
	follow := "urllib2"
	if s, ok := value.Text(l.Opts.Lookup("follow_redirects")); ok {
		follow = s
	}
	switch choices := []string{"all", "none", "safe", "urllib2"}; {
	case has(l.C, compat.URLLookupRejectsYesNo) && !slices.Contains(choices, follow):
		return nil, l.badChoice("follow_redirects", follow, choices...)
	case follow == "yes" || follow == "no":
		l.Scope.deprecate("Using 'yes' or 'no' for 'follow_redirects' parameter is deprecated.", nil, "", "2.22")
	}
	return &http.Client{
		Transport: tr,
		Timeout:   l.urlTimeout(),
		CheckRedirect: func(next *http.Request, via []*http.Request) error {
			if follow == "no" || follow == "none" || len(via) >= 10 {
				return http.ErrUseLastResponse
			}
			for _, name := range l.list("unredirected_headers") {
				next.Header.Del(value.Str(name))
			}
			return nil
		},
	}, nil
}

func (l *LookupCall) fetchURL(client *http.Client, u string) ([]byte, error) {
	parsed, err := url.Parse(u)
	switch {
	case err != nil || parsed.Scheme == "":
		return nil, value.ValueErrorf("unknown url type: %s", value.Repr(maskURL(u)))
	case parsed.Scheme == "file":
		if err := l.Scope.MayRead(l.what(), parsed.Path, u); err != nil {
			return nil, err
		}
		if !exists(parsed.Path) {
			return nil, urlFailure(u, "[Errno 2] No such file or directory: "+value.Repr(parsed.Path))
		}
		return l.Scope.readFile(parsed.Path)
	case parsed.Scheme != "http" && parsed.Scheme != "https":
		return nil, urlFailure(u, "unknown url type: "+parsed.Scheme)
	case parsed.Host == "":
		return nil, urlFailure(u, "no host given")
	}
	req, err := http.NewRequestWithContext(l.Scope.ctx, http.MethodGet, u, nil)
	if err != nil {
		return nil, value.ValueErrorf("unknown url type: %s", value.Repr(maskURL(u)))
	}
	req.Header.Set("User-Agent", "ansible-httpget")
	if agent, ok := value.Text(l.Opts.Lookup("http_agent")); ok {
		req.Header.Set("User-Agent", agent)
	}
	if h, ok := l.Opts.Lookup("headers").(*value.Dict); ok {
		for k, v := range h.All() {
			req.Header.Set(value.Str(k), value.Str(v))
		}
	}
	if l.enabled("force", false) {
		req.Header.Set("Cache-Control", "no-cache")
	}
	user, err := l.text("username", "")
	if err != nil {
		return nil, err
	}
	pass, err := l.text("password", "")
	if err != nil {
		return nil, err
	}
	if user == "" && req.URL.User != nil {
		user = req.URL.User.Username()
		pass, _ = req.URL.User.Password()
	}
	req.URL.User = nil // the client would send it unasked
	forced := user != "" && l.enabled("force_basic_auth", false)
	if forced {
		req.SetBasicAuth(user, pass)
	}
	resp, err := client.Do(req)
	if err == nil && user != "" && !forced && resp.StatusCode == http.StatusUnauthorized && resp.Request.URL.Host == req.URL.Host {
		resp, err = l.answerChallenge(client, resp, user, pass)
	}
	if errors.Is(err, errDigest) {
		return nil, err
	}
	if err != nil {
		return nil, urlError(u, err)
	}
	defer resp.Body.Close()
	if resp.StatusCode >= 300 {
		status := fmt.Sprintf("HTTP Error %d: %s", resp.StatusCode, strings.TrimSpace(strings.TrimPrefix(resp.Status, fmt.Sprint(resp.StatusCode))))
		return nil, failBy(errors.New(status), "Received HTTP error for %s", maskURL(u))
	}
	return readAll(resp.Body, maxFile)
}

// answerChallenge repeats a request with credentials if its 401 response asks for Basic
// authentication. It closes that response unless it returns it.
func (l *LookupCall) answerChallenge(client *http.Client, challenge *http.Response, user, pass string) (*http.Response, error) {
	schemes := strings.ToLower(strings.Join(challenge.Header.Values("WWW-Authenticate"), ","))
	digest := strings.HasPrefix(schemes, "digest")
	if !digest && !strings.Contains(schemes, "basic") {
		return challenge, nil
	}
	_ = challenge.Body.Close()
	if digest {
		return nil, errDigest
	}
	req := challenge.Request.Clone(l.Scope.ctx)
	req.SetBasicAuth(user, pass)
	once := *client
	once.CheckRedirect = func(next *http.Request, via []*http.Request) error {
		next.Header.Del("Authorization") // the answer is for this request only
		return client.CheckRedirect(next, via)
	}
	return once.Do(req)
}

var userInfo = lazyregexp.New(`^([^/?#]*//)([^/?#]+)@`)

// maskURL hides the user name and the password of a URL.
func maskURL(u string) string {
	m := userInfo.FindStringSubmatch(u)
	if m == nil {
		return u
	}
	mask := "****@"
	if _, password, _ := strings.Cut(m[2], ":"); password != "" {
		mask = "****:****@"
	}
	return m[1] + mask + u[len(m[0]):]
}

// urlFailure is a request that Python's urllib could not make.
func urlFailure(u, why string) error {
	return failBy(failWhile("<urlopen error %s>", why), "Failed lookup url for %s", maskURL(u))
}

// urlError is the error of a request in the words of Python's urllib, which
// wraps what happens while it connects and not what happens later.
func urlError(u string, err error) error {
	var (
		cert    *tls.CertificateVerificationError
		record  tls.RecordHeaderError
		dns     *net.DNSError
		op      *net.OpError
		code    syscall.Errno
		timeout interface{ Timeout() bool }
	)
	dialing := errors.As(err, &op) && op.Op == "dial"
	switch {
	case errors.As(err, &cert):
		return failBy(cert.Err, "Error validating the server's certificate for %s", maskURL(u))
	case errors.As(err, &record):
		return urlFailure(u, "[SSL: WRONG_VERSION_NUMBER] wrong version number (_ssl.c:1006)")
	case errors.As(err, &dns) && dns.IsNotFound:
		return urlFailure(u, "[Errno -2] Name or service not known")
	case errors.As(err, &dns):
		return urlFailure(u, "[Errno -3] Temporary failure in name resolution")
	case errors.As(err, &timeout) && timeout.Timeout() && dialing:
		return urlFailure(u, "timed out")
	case errors.As(err, &timeout) && timeout.Timeout():
		return failf("timed out")
	case errors.As(err, &code):
		if dialing {
			return urlFailure(u, value.Errno(code))
		}
		return failf("%s", value.Errno(code))
	case errors.Is(err, io.EOF):
		return failf("Remote end closed connection without response")
	}
	if request, ok := errors.AsType[*url.Error](err); ok { // its text has the user name
		err = request.Err
	}
	return urlFailure(u, err.Error())
}
