package harness

import (
	"encoding/json"
	"errors"
	"fmt"
	"html"
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"regexp"
	"strings"
	"testing"
)

// ServerPassword is the password of the users that tests create.
const ServerPassword = "three blue kettles"

// ServerClient makes requests as one user. Cookies ignore ports, so a login is valid after a
// restart and on all servers of a cluster.
type ServerClient struct {
	HTTP *http.Client
	t    *testing.T
}

// NewServerClient returns a client that has not logged in.
func NewServerClient(t *testing.T, client *http.Client) *ServerClient {
	return &ServerClient{HTTP: client, t: t}
}

// ServerResponse is a response that was read to its end.
type ServerResponse struct {
	Status int
	URL    *url.URL // after redirects
	Body   string
}

// Err returns an error unless the status is 2xx.
func (r ServerResponse) Err() error {
	if r.Status >= http.StatusMultipleChoices {
		return fmt.Errorf("%s: expected success, got status %d\n%s", r.URL.Path, r.Status, r.Body)
	}
	return nil
}

// ServerLogin creates a user with the URL of an invitation or of the first administrator's link.
// It gives client a cookie jar, which holds the session.
func ServerLogin(t *testing.T, client *http.Client, link, name string) *ServerClient {
	t.Helper()
	var err error
	if client.Jar, err = cookiejar.New(nil); err != nil {
		t.Fatal(err)
	}
	c := NewServerClient(t, client)
	r := c.PostForm(link, url.Values{"name": {name}, "password": {ServerPassword}, "again": {ServerPassword}})
	if r.Status >= http.StatusBadRequest {
		t.Fatalf("creating the user %s: %v", name, r.Err())
	}
	return c
}

// Send makes a request. It fails the test if there is no response, whereas any status is accepted.
func (c *ServerClient) Send(method, target string, header http.Header, body string) ServerResponse {
	c.t.Helper()
	r, err := c.roundTrip(method, target, header, body)
	if err != nil {
		c.t.Fatal(err)
	}
	return r
}

// Get is Send for a page.
func (c *ServerClient) Get(target string) ServerResponse {
	c.t.Helper()
	return c.Send(http.MethodGet, target, http.Header{}, "")
}

// PostForm is Send for a form.
func (c *ServerClient) PostForm(target string, form url.Values) ServerResponse {
	c.t.Helper()
	return c.Send(http.MethodPost, target, http.Header{"Content-Type": {"application/x-www-form-urlencoded"}}, form.Encode())
}

// Call uses the JSON API: a POST if there is a body, otherwise a GET. It decodes the response
// into result, unless that is nil. It never fails the test, so any goroutine may call it.
func (c *ServerClient) Call(target, body string, result any) error {
	method := http.MethodGet
	if body != "" {
		method = http.MethodPost
	}
	r, err := c.roundTrip(method, target, http.Header{"Content-Type": {"application/json"}}, body)
	if err == nil {
		err = r.Err()
	}
	if err != nil || result == nil {
		return err
	}
	return json.Unmarshal([]byte(r.Body), result)
}

func (c *ServerClient) roundTrip(method, target string, header http.Header, body string) (ServerResponse, error) {
	req, err := http.NewRequestWithContext(c.t.Context(), method, target, strings.NewReader(body))
	if err != nil {
		return ServerResponse{}, err
	}
	req.Header = header
	resp, err := c.HTTP.Do(req)
	if err != nil {
		return ServerResponse{}, err
	}
	text, err := io.ReadAll(resp.Body)
	return ServerResponse{Status: resp.StatusCode, URL: resp.Request.URL, Body: string(text)}, errors.Join(err, resp.Body.Close())
}

// ServerInvitation returns the path of the invitation on a page, or "".
func ServerInvitation(page string) string {
	return regexp.MustCompile(`/invite/[\w-]+`).FindString(page)
}

// ServerApprovalForm returns the fields that a browser would send to approve the request on a
// page, and whether the page offers that.
func ServerApprovalForm(page string) (fields url.Values, offered bool) {
	form := regexp.MustCompile(`(?s)<form[^>]*/approve".*?</form>`).FindString(page)
	fields = url.Values{}
	for _, field := range regexp.MustCompile(`<input type="hidden" name="([^"]*)" value="([^"]*)"`).FindAllStringSubmatch(form, -1) {
		fields.Set(field[1], html.UnescapeString(field[2]))
	}
	return fields, form != ""
}
